namespace DEngine.Configuration;

/// <summary>
/// Options for authentication tokens and the audit log (<c>[auth]</c>). Users, roles and whether authentication is enabled are part of the replicated state,
/// and are not configured here.
/// </summary>
public sealed class AuthOptions
{
    /// <summary>
    /// Gets or sets the lifetime of the authentication tokens that this node issues, in seconds. In the etcd API, the lifetime counts from the token's last
    /// use. The default is 300, and the range is 1 to 2,592,000.
    /// </summary>
    public int TokenTtlSecs { get; set; } = 300;

    /// <summary>
    /// Gets or sets the path of the audit log file. The default is null, which writes audit records to the logger in the category <c>DEngine.Audit</c>.
    /// </summary>
    public string? AuditLogPath { get; set; }
}
