//! Broker addresses in responses.

use codec::Text;
use metadata::Image;
use types::BrokerId;

/// Host, port and rack of a broker for clients of a listener; none where the broker is fenced or has no such listener.
pub(crate) fn client_endpoint(
    image: &Image,
    broker: BrokerId,
    listener: &str,
) -> Option<(Text, i32, Option<Text>)> {
    let broker = image.broker(broker).filter(|broker| !broker.fenced)?;
    let endpoint = broker.endpoint(listener)?;
    let rack = broker.rack.as_deref().map(Text::from);
    Some((Text::from(&*endpoint.host), i32::from(endpoint.port), rack))
}
