using System.Buffers;
using System.Globalization;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Json;
using DEngine.Core.StateMachine.Locks;
using DEngine.Protocol.Identity;
using Microsoft.Data.Sqlite;

namespace DEngine.Sqlite;

/// <summary>Applies commands and migrations, and turns their failures into replies.</summary>
/// <remarks>
/// The initial state is an empty database, and the first command runs the migrations. They therefore always run in a log entry, with its date and random
/// numbers.
/// </remarks>
internal sealed class CommandRunner(CommandTable commands, DatabaseWarnings warnings, DatabaseLock writeLock)
{
    /// <summary>Raised with the target version, after a migration has been rolled back.</summary>
    public event Action<int, Exception>? MigrationFailed;

    public MigrationList Migrations { get; } = new();

    public RecentFailures Failures { get; } = new();

    public void Apply(WriteConnection writer, ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply)
    {
        if (!CommandFormat.TryRead(command, out string name, out ReadOnlySpan<byte> json))
        {
            Reply.WriteRejection(reply, new CommandRejection(RejectionKind.Malformed, context.Index));
            return;
        }

        using var culture = new InvariantCultureScope(isWanted: true);
        if (CommitCommand.FindRequest(command) is { } commit)
        {
            int kept = writer.RunTransactions(context, shrinks: name == CommitCommand.ShrinkingName, TransactionJson.Read(json));
            writeLock.OnApplied(commit, kept);
            Reply.WriteNumber(reply, kept);
            return;
        }

        writeLock.OnApplied(commit: null, kept: 0);
        bool isMigration = name == CommandFormat.MigrateName;
        if ((isMigration || writer.SchemaVersion == 0) && Migrate(writer, context) is { } failure) Reject(context, failure, reply);
        else if (isMigration) Reply.WriteNumber(reply, writer.SchemaVersion);
        else Run(writer, context, name, json, reply);
    }

    /// <summary>Runs the migrations up to the entry's version, all or none.</summary>
    /// <returns>The reason that they were rolled back, or null if the schema is current.</returns>
    public LocalFailure? Migrate(WriteConnection writer, ApplyContext context)
    {
        int from = writer.SchemaVersion, to = Math.Max(context.Version, 1);
        if (from >= to) return null;
        using var culture = new InvariantCultureScope(isWanted: true);
        writeLock.OnApplied(commit: null, kept: 0);
        int completed = from;
        Exception? failure = writer.TryMigrate(context, to, database =>
        {
            for (int version = from + 1; version <= to; version++)
            {
                Migrations.Find(version, to)?.Invoke(database, new DatabaseContext(context, version));
                if (database.Failure is null) completed = version;
            }
        });
        if (failure is null) return null;

        // A developer needs the number of the failed migration to replace it.
        if (failure is SqliteException sql && to > from + 1 && completed < to)
            failure = new SqliteException($"In migration {completed + 1}: {sql.Message}", sql.SqliteErrorCode, sql.SqliteExtendedErrorCode);
        MigrationFailed?.Invoke(to, failure);
        return new LocalFailure(failure, (from, to));
    }

    private void Run(WriteConnection writer, ApplyContext context, string name, ReadOnlySpan<byte> json, IBufferWriter<byte> reply)
    {
        // The leader could read the command. If this code cannot, the exception halts this replica, where a rejection would make it diverge.
        DatabaseCommandType type = commands.Find(name) ?? throw new InvalidDataException($"This program has no command {name}. Update this node.");
        object command = type.Read(json);
        int required = type.VersionOf(command);
        if (required > writer.SchemaVersion)
        {
            Reply.WriteRejection(reply, new CommandRejection(RejectionKind.Version, context.Index, required.ToString(CultureInfo.InvariantCulture)));
            return;
        }

        // The closure captures the level instead of the entry, which is a large struct.
        (DatabaseContext handlerContext, FeatureLevel level) = (new DatabaseContext(context, writer.SchemaVersion), context.Level);
        byte[] result = [];
        Exception? failure = type.ChangesSchema ? writer.TryMigrate(context, writer.SchemaVersion, Handle) : writer.TryRun(context, type.Shrinks, Handle);
        if (failure is null) Reply.WriteResult(reply, result);
        else Reject(context, new LocalFailure(failure), reply);

        void Handle(DatabaseWriter database)
        {
            result = type.Run(database, command, handlerContext, level);
            if (result.Length > Reply.MaxResultBytes)
                throw new NotSupportedException($"The reply has {result.Length} bytes as JSON, and must be smaller than 32 KiB. Read the rest with a query.");
        }
    }

    private void Reject(ApplyContext context, LocalFailure failure, IBufferWriter<byte> reply)
    {
        Failures.Add(context.Index, failure);
        Reply.WriteRejection(reply, CommandRejection.Of(context.Index, failure.Cause));
        if (failure.Cause is DeferredKeys.NegativeCountException && RuleSet.Of(context.Level).MayHaveAcceptedNegativeCount)
        {
            warnings.Report(
                $"The command at entry {context.Index} was rolled back, because SQLite rejects it for a deferred foreign key. If the database halted at that "
                + "entry under an earlier release, the caller may have received a successful reply. Check whether the change has to be made again.");
        }
    }
}
