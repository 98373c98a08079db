namespace DEngine;

/// <summary>Specifies what other programs may do with a database. If authentication is off, every caller that can connect is an administrator.</summary>
public enum RemoteSqlAccess
{
    /// <summary>Only administrators can connect, and they can only read.</summary>
    AdministratorsRead,

    /// <summary>Administrators can read, and so can users that have the permission <c>queries</c> on the database.</summary>
    Read,

    /// <summary>In addition, the permission <c>commands</c> allows changing rows, and <c>all</c> allows changing the schema. Root can do both.</summary>
    ReadWrite,
}

/// <summary>
/// Opens a database to other programs and to <c>dengine sql</c>. Set it with <c>services.Configure&lt;RemoteSqlOptions&gt;(name, ...)</c>, where the name
/// is that of the database. It is read when the host starts. See docs/guides/remote-sql.md.
/// </summary>
public sealed class RemoteSqlOptions
{
    /// <summary>Gets or sets who may do what. The default is <see cref="RemoteSqlAccess.AdministratorsRead"/>.</summary>
    public RemoteSqlAccess Access { get; set; }

    /// <summary>
    /// Gets or sets how long the node runs one remote command, not counting its waits for the cluster, the write lock or the client. It must be between a
    /// millisecond and a day, and the default is 30 seconds. A command that holds the write lock gets a third of it. It does not apply to
    /// EF Core's migrations.
    /// </summary>
    public TimeSpan TimeLimit { get; set; } = TimeSpan.FromSeconds(30);
}
