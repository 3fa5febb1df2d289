//! The security protocol of a listener.

coded_enum! {
    /// Whether a connection uses TLS, and whether it authenticates with SASL.
    SecurityProtocol: i16 {
        Plaintext = 0, "PLAINTEXT";
        Ssl = 1, "SSL";
        SaslPlaintext = 2, "SASL_PLAINTEXT";
        SaslSsl = 3, "SASL_SSL";
    }
}

impl SecurityProtocol {
    /// Returns whether connections are encrypted.
    #[must_use]
    pub const fn uses_tls(self) -> bool {
        matches!(self, Self::Ssl | Self::SaslSsl)
    }

    /// Returns whether clients authenticate with SASL.
    #[must_use]
    pub const fn uses_sasl(self) -> bool {
        matches!(self, Self::SaslPlaintext | Self::SaslSsl)
    }
}
