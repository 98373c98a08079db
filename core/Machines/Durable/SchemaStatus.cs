using DEngine.Core.StateMachine.Control;

namespace DEngine.Core.StateMachine.Durable;

/// <summary>Compares the schema of a running database with the version that the cluster uses.</summary>
/// <param name="Version">The version of the schema.</param>
/// <param name="ClusterVersion">The version that the schema should have.</param>
/// <param name="Failure">Why the migration has failed, or null if it has not, if it was skipped, or if this process did not run it.</param>
internal sealed record SchemaStatus(int Version, int ClusterVersion, Exception? Failure)
{
    public int PendingMigrations => Math.Max(0, ClusterVersion - Version);

    /// <summary>Returns a message that says what has happened and what to do, or null if the schema is current.</summary>
    public string? DescribeFailure(string name) => PendingMigrations == 0 ? null
        : $"The migration of the database \"{name}\" to version {ClusterVersion} has failed{(Failure is null ? " or was skipped" : "")}, "
            + $"and its schema is still at version {Version}"
            + (Failure is null
                ? ". This node has no record of the cause. Depending on the cause, fix the rows, free disk space, increase MigrationTimeout,"
                : $" ({MachineFault.Quote(Failure)}). Fix the rows,")
            + $" or deploy a migration that replaces the failed one. Then run `dengine machine raise {name}`, which retries the migration.";
}
