//! Broker addresses in responses.

use codec::Text;
use metadata::Image;
use types::BrokerId;

pub(crate) struct ClientEndpoint {
    pub(crate) host: Text,
    pub(crate) port: i32,
    pub(crate) rack: Option<Text>,
}

/// Returns a broker's address on `listener`, or `None` if the broker is unknown, fenced or lacks
/// that listener.
pub(crate) fn client_endpoint(
    image: &Image,
    broker: BrokerId,
    listener: &str,
) -> Option<ClientEndpoint> {
    let broker = image.broker(broker).filter(|broker| !broker.fenced)?;
    let endpoint = broker.endpoint(listener)?;
    Some(ClientEndpoint {
        host: Text::from(&*endpoint.host),
        port: i32::from(endpoint.port),
        rack: broker.rack.as_deref().map(Text::from),
    })
}
