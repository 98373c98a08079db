using System.Data.Common;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;

namespace DEngine.EntityFrameworkCore;

/// <summary>Rejects whatever would choose a second database for a context on a replicated database. Ignoring it would mix up tenants, or test data.</summary>
internal static class DatabaseChoice
{
    private const string RemoveIt = "Remove it from UseSqlite, also in OnConfiguring.";

    /// <summary>Validates the options to which <c>UseDEngine</c> is being added. An earlier <c>UseSqlite</c> is rejected even on a temporary node.</summary>
    public static void ValidateEarlier(IDbContextOptions options, DEngineDataSource source)
    {
        if (options.FindExtension<ReplicatedOptionsExtension>()?.Source is { } earlier && earlier.ConnectionString != source.ConnectionString)
        {
            string second = earlier.Name == source.Name ? "another connection string" : $"the database \"{source.Name}\"";
            throw Conflict(earlier.Name, second, "Register each context type for one database.");
        }

        if (FindOther(options, source) is { } other) throw Conflict(source.Name, other, RemoveIt);
    }

    /// <summary>Validates the final options of a context.</summary>
    /// <returns>False if the node is temporary, and a test has chosen its own database with a later <c>UseSqlite</c>.</returns>
    public static bool IsReplicated(IDbContextOptions options, DEngineDataSource source) =>
        FindOther(options, source) is not { } other || (source.Client is { IsTemporary: true } ? false : throw Conflict(source.Name, other, RemoveIt));

    /// <summary>
    /// Returns the data source for <c>SetConnectionString</c>. That is how the EF Core tools apply <c>--connection</c>, so they can reach the running cluster
    /// of a context that would otherwise start a node.
    /// </summary>
    public static DEngineDataSource Reconnect(DEngineDataSource configured, string connectionString)
    {
        if (configured.Remote is not null) return DEngineDataSource.Shared(connectionString);
        if (!EF.IsDesignTime) throw Conflict(configured.Name, "a connection string", "Do not call SetConnectionString.");
        DEngineDataSource remote = DEngineDataSource.Shared(connectionString);
        return remote.Name == configured.Name ? remote
            : throw Conflict(configured.Name, $"the database \"{remote.Name}\"", $"Write database={configured.Name} in the connection string.");
    }

    /// <summary>Validates a connection from <c>SetDbConnection</c> or from an interceptor.</summary>
    public static DEngineConnection Validate(DbConnection connection, DEngineDataSource source) => BelongsTo(connection, source)
        ? (DEngineConnection)connection
        : throw Conflict(source.Name, $"this {connection.GetType().Name}", "SetDbConnection and interceptors must use a connection to that database.");

    /// <remarks>The message omits the connection string, which can contain a password.</remarks>
    public static InvalidOperationException Conflict(string name, string other, string remedy) => new(
        $"The context uses the replicated database \"{name}\", so it cannot also have {other}. {remedy} To give a test or a tenant its own data, see "
        + "\"Tests\" and \"Tenants\" in docs/guides/ef-core.md.");

    /// <summary>Describes the other database that the options name, or returns null if there is none.</summary>
    private static string? FindOther(IDbContextOptions options, DEngineDataSource source) =>
        options.Extensions.OfType<RelationalOptionsExtension>().FirstOrDefault() switch
        {
            { Connection: { } connection } when !BelongsTo(connection, source) => "its own connection",
            { ConnectionString.Length: > 0 } => "a connection string",
            _ => null,
        };

    private static bool BelongsTo(DbConnection connection, DEngineDataSource source) =>
        connection is DEngineConnection replicated && replicated.ConnectionString == source.ConnectionString;
}
