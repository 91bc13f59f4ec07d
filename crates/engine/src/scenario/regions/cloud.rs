//! Where cloud regions are, to estimate the time that a message takes between them.
//!
//! The names are those of Amazon Web Services.
//! The coordinates are those of the city or area that its documentation gives for a region.

/// Latitude and longitude in degrees.
pub(super) type LatLon = (f64, f64);

const LOCATIONS: [(&str, LatLon); 20] = [
    ("af-south-1", (-33.9, 18.4)),      // Cape Town
    ("ap-east-1", (22.3, 114.2)),       // Hong Kong
    ("ap-northeast-1", (35.7, 139.7)),  // Tokyo
    ("ap-northeast-2", (37.6, 127.0)),  // Seoul
    ("ap-south-1", (19.1, 72.9)),       // Mumbai
    ("ap-southeast-1", (1.3, 103.8)),   // Singapore
    ("ap-southeast-2", (-33.9, 151.2)), // Sydney
    ("ca-central-1", (45.5, -73.6)),    // Montreal
    ("eu-central-1", (50.1, 8.7)),      // Frankfurt
    ("eu-north-1", (59.3, 18.1)),       // Stockholm
    ("eu-south-1", (45.5, 9.2)),        // Milan
    ("eu-west-1", (53.3, -6.3)),        // Dublin
    ("eu-west-2", (51.5, -0.1)),        // London
    ("eu-west-3", (48.9, 2.4)),         // Paris
    ("me-south-1", (26.2, 50.6)),       // Bahrain
    ("sa-east-1", (-23.6, -46.6)),      // São Paulo
    ("us-east-1", (39.0, -77.5)),       // Northern Virginia
    ("us-east-2", (40.0, -83.0)),       // Columbus, Ohio
    ("us-west-1", (37.4, -122.0)),      // Northern California
    ("us-west-2", (45.8, -119.7)),      // Boardman, Oregon
];

pub(super) fn location(name: &str) -> Option<LatLon> {
    LOCATIONS.iter().find(|(region, _)| *region == name).map(|(_, location)| *location)
}

pub(super) fn names() -> impl Iterator<Item = &'static str> {
    LOCATIONS.iter().map(|(name, _)| *name)
}

/// Returns the great-circle distance (haversine formula).
pub(super) fn kilometres((lat_a, lon_a): LatLon, (lat_b, lon_b): LatLon) -> f64 {
    const EARTH_RADIUS_KM: f64 = 6_371.0;
    let longitude_term =
        libm::cos(lat_a.to_radians()) * libm::cos(lat_b.to_radians()) * haversine(lon_b - lon_a);
    2.0 * EARTH_RADIUS_KM * libm::asin(libm::sqrt(haversine(lat_b - lat_a) + longitude_term))
}

fn haversine(degrees: f64) -> f64 {
    let sine = libm::sin(degrees.to_radians() / 2.0);
    sine * sine
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn distances_are_those_of_the_cities() {
        let distance = |a, b| kilometres(location(a).unwrap(), location(b).unwrap()).round();
        // Dublin to Northern Virginia, and Tokyo to Sydney.
        assert!((5_400.0..5_550.0).contains(&distance("eu-west-1", "us-east-1")));
        assert!((7_750.0..7_900.0).contains(&distance("ap-northeast-1", "ap-southeast-2")));
    }
}
