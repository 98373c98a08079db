namespace DEngine.Sqlite;

/// <summary>The limits that a <see cref="ReplicatedDatabase"/> can set in its constructor. They concern only this node, so nodes may differ in them.</summary>
internal sealed class DatabaseLimits
{
    public long MaxWalBytes { get; set; } = 256 << 20;

    public TimeSpan CommandTimeout { get; set; } = TimeSpan.FromSeconds(15);

    public TimeSpan MigrationTimeout { get; set; } = TimeSpan.FromMinutes(10);
}
