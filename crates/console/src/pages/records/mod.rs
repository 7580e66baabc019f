//! The record browser: search, live tail, downloads and producing a record.

mod download;
mod page;
mod produce;
mod rows;
mod tail;

use views::records::{self, RecordQuery};

use crate::routes::Routes;

pub(super) fn register(routes: &mut Routes) {
    routes.page("records", page::show);
    routes.page_stream("records-tail", tail::stream_rows);
    routes.api(
        "records",
        "Browse or search records",
        |context, query: RecordQuery| {
            let _permit = context.search_permit()?;
            context.run(|cluster| records::search(cluster, &query))
        },
    );
    routes.api_stream("records/tail", "Follow new records", tail::stream_json);
    routes.download(
        "records/download",
        "Download a key or value",
        download::payload,
    );
    routes.download(
        "records/export",
        "Export records as JSON lines",
        download::export,
    );
    routes.change::<produce::ProduceRecord>();
}
