namespace DEngine;

/// <summary>
/// The limits of every <see cref="EntityFrameworkDatabase"/> on this node. Set them with <c>services.Configure&lt;EntityFrameworkDatabaseOptions&gt;</c>.
/// </summary>
public sealed class EntityFrameworkDatabaseOptions
{
    /// <summary>Gets or sets the time after which a running write is canceled and rolled back on every node. If null, there is no limit.</summary>
    public TimeSpan? CommandTimeout { get; set; }

    /// <summary>Gets or sets the time after which a running migration is canceled and rolled back on every node. If null, there is no limit.</summary>
    public TimeSpan? MigrationTimeout { get; set; }

    /// <summary>
    /// Gets or sets the size of SQLite's write-ahead log above which the node aborts queries that keep it from being truncated. If null, it is 256 MiB.
    /// </summary>
    public long? MaxWalBytes { get; set; }
}
