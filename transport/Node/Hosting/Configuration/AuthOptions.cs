namespace DEngine.Configuration;

/// <summary>Logins and the audit log (<c>[auth]</c>). Users, roles and whether logins are required are part of the replicated state.</summary>
public sealed class AuthOptions
{
    /// <summary>How long a token that this node issues is valid, in seconds; at etcd's API, from its last use. Default 300, range 1 to 2592000.</summary>
    public int TokenTtlSecs { get; set; } = 300;

    /// <summary>The file of the audit log. Default: none, and its lines go to the logger, in the category <c>DEngine.Audit</c>.</summary>
    public string? AuditLogPath { get; set; }
}
