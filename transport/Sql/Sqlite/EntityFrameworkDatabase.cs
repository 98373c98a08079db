using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using DEngine.Protocol.Log;
using DEngine.Sqlite;
using Microsoft.Extensions.Options;

namespace DEngine;

/// <summary>
/// The replicated SQLite database of ADO.NET connections and EF Core contexts. It runs the SQL that they send, and no code of the application.
/// <c>AddDEngineDatabase</c> registers it. Inject its <see cref="IReplicated{TMachine}"/> to export the database. See docs/guides/ado-net.md.
/// </summary>
public sealed class EntityFrameworkDatabase : ReplicatedDatabase
{
    /// <summary>The commands write their own JSON, and the default options would need reflection, which Native AOT lacks.</summary>
    private static readonly JsonSerializerOptions WithoutContracts = new() { TypeInfoResolver = JsonTypeInfoResolver.Combine() };

    /// <summary>Initializes a database. The engine calls this constructor.</summary>
    /// <param name="options">The limits of the database, or null for the defaults.</param>
    public EntityFrameworkDatabase(IOptions<EntityFrameworkDatabaseOptions>? options = null)
        : base(WithoutContracts)
    {
        if (options?.Value.CommandTimeout is { } commandTimeout) CommandTimeout = commandTimeout;
        if (options?.Value.MigrationTimeout is { } migrationTimeout) MigrationTimeout = migrationTimeout;
        if (options?.Value.MaxWalBytes is { } maxWalBytes) MaxWalBytes = maxWalBytes;

        // EF Core's migrations are commands, so the state machine's version never changes.
        AddMigration(1, "");
        Files.Settings.AddFunctions = ProviderFunctions.RegisterForCommands;
        foreach (StatementCommandType type in StatementCommandType.CreateAll((list, reply) => MigrationApplied?.Invoke(list, reply)))
            Commands.AddBuiltIn<StatementList>(type);
    }

    /// <summary>Occurs when this replica has run a migration's statements, on the thread that applies commands. A handler must not block or throw.</summary>
    internal event Action<StatementList, List<object?>[]>? MigrationApplied;

    /// <summary>Gets whether this replica has reached the feature level that transactions need.</summary>
    internal bool HasTransactions => EntryRules.Of(Files.Lock.View.Level).HasWriteLocks;
}
