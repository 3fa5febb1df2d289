//! The two text formats for metrics, and content negotiation between them.
//!
//! OpenMetrics 1.0 names a counter's family `requests` and its sample `requests_total`, and ends with `# EOF`. In the
//! older Prometheus format (version 0.0.4), the family has the same name as the sample, and a line starting with `#` is
//! a comment unless it is `# HELP` or `# TYPE`.

/// A text exposition format for metrics.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Format {
    /// `text/plain; version=0.0.4`. The default, because every tool supports it.
    Prometheus,
    /// `application/openmetrics-text`. Used only if the client explicitly accepts it.
    OpenMetrics,
}

/// The OpenMetrics versions that the output is compatible with.
const OPEN_METRICS_VERSIONS: [&str; 2] = ["1.0.0", "0.0.1"];

impl Format {
    /// Selects the format from the `Accept` header values (RFC 9110, 12.5.1).
    pub(super) fn accepted_by<'a>(accept: impl Iterator<Item = &'a str>) -> Self {
        let mut open_metrics = 0.0;
        let mut text = 0.0;
        for range in accept.flat_map(|value| value.split(',')) {
            let mut parts = range.split(';').map(str::trim);
            let media_type = parts.next().unwrap_or_default().to_ascii_lowercase();

            let parameter = |name: &str| {
                let mut named = parts.clone().filter_map(|part| part.split_once('='));
                named
                    .find(|(key, _)| key.trim().eq_ignore_ascii_case(name))
                    .map(|(_, value)| value.trim().trim_matches('"'))
            };

            let quality: f32 = parameter("q").map_or(1.0, |q| q.parse().unwrap_or(0.0));
            match media_type.as_str() {
                "application/openmetrics-text"
                    if parameter("version").is_none_or(|version| OPEN_METRICS_VERSIONS.contains(&version)) =>
                {
                    open_metrics = quality.max(open_metrics);
                }
                "text/plain" | "text/*" | "*/*" => text = quality.max(text),
                _ => {}
            }
        }

        if open_metrics > 0.0 && open_metrics >= text { Self::OpenMetrics } else { Self::Prometheus }
    }

    pub(super) const fn content_type(self) -> &'static str {
        match self {
            Self::Prometheus => "text/plain; version=0.0.4; charset=utf-8",
            Self::OpenMetrics => "application/openmetrics-text; version=1.0.0; charset=utf-8",
        }
    }
}

/// Converts the OpenMetrics output of `prometheus_client` to the Prometheus text format.
pub(super) fn to_prometheus_text(open_metrics: &str) -> String {
    let mut text = String::with_capacity(open_metrics.len());
    let mut help = None;
    for line in open_metrics.lines() {
        if let Some(rest) = line.strip_prefix("# HELP ") {
            // Hold this line back, because the family's name depends on its type, which is on the next line.
            help = rest.split_once(' ');
        } else if let Some((name, kind)) = line.strip_prefix("# TYPE ").and_then(|rest| rest.split_once(' ')) {
            let suffix = if kind == "counter" { "_total" } else { "" };
            if let Some((_, help)) = help.take() {
                text.extend(["# HELP ", name, suffix, " ", help, "\n"]);
            }
            text.extend(["# TYPE ", name, suffix, " ", kind, "\n"]);
        } else if !line.starts_with('#') {
            text.extend([line, "\n"]);
        }
    }

    text
}

#[cfg(test)]
mod tests {
    use super::*;

    fn chosen(accept: &[&str]) -> Format {
        Format::accepted_by(accept.iter().copied())
    }

    #[test]
    fn prometheus_text_is_the_default_format() {
        for accept in [
            &[][..],
            &["*/*"],
            &["text/plain;version=0.0.4"],
            &["text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8"],
            &["application/*"],
            &["application/openmetrics-text;q=0"],
            &["application/openmetrics-text;version=2.0.0, text/plain;q=0.1"],
            &["application/openmetrics-text;q=0.5, text/plain"],
            &["", ";;=,", "application/openmetrics-text;q=much"],
        ] {
            assert_eq!(chosen(accept), Format::Prometheus, "{accept:?}");
        }
    }

    #[test]
    fn open_metrics_is_chosen_when_preferred() {
        let prometheus_2 = "application/openmetrics-text;version=1.0.0;q=0.5,application/openmetrics-text;version=0.0.1;q=0.4,text/plain;version=0.0.4;q=0.3,*/*;q=0.2";
        let prometheus_3 = "application/openmetrics-text;version=1.0.0;escaping=allow-utf-8;q=0.6,application/openmetrics-text;version=0.0.1;q=0.5,text/plain;version=1.0.0;escaping=allow-utf-8;q=0.4,text/plain;version=0.0.4;q=0.3,*/*;q=0.2";
        for accept in [
            &[prometheus_2][..],
            &[prometheus_3],
            &["application/openmetrics-text"],
            &["Application/OpenMetrics-Text; Version=\"1.0.0\"; Q=0.8", "text/plain; q=0.7"],
        ] {
            assert_eq!(chosen(accept), Format::OpenMetrics, "{accept:?}");
        }
    }

    #[test]
    fn prometheus_text_names_counter_families_with_total_suffix() {
        let open_metrics = "# HELP a_requests Requests.\n# TYPE a_requests counter\na_requests_total 3\n\
                            # HELP a_lag_seconds Age.\n# TYPE a_lag_seconds gauge\n# UNIT a_lag_seconds seconds\n\
                            a_lag_seconds{group=\"# HELP x\"} 0.5\n# EOF\n";
        let expected = "# HELP a_requests_total Requests.\n# TYPE a_requests_total counter\na_requests_total 3\n\
                        # HELP a_lag_seconds Age.\n# TYPE a_lag_seconds gauge\na_lag_seconds{group=\"# HELP x\"} 0.5\n";
        assert_eq!(to_prometheus_text(open_metrics), expected);
    }
}
