using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Json;
using DEngine.Sqlite;

namespace DEngine;

/// <summary>
/// Adapts a <see cref="ReplicatedDatabase"/> to the simulator. Pass it to <c>MachineSimulation.OfDatabase</c>, which is in the DEngine.Simulation package. See
/// docs/guides/simulation.md.
/// </summary>
public sealed class SimulatedDatabase : SimulationAdapter<DatabaseState>
{
    private readonly Func<ReplicatedDatabase> _create;
    private readonly CommandTable _commands;

    /// <summary>Initializes the adapter for one class of database.</summary>
    /// <param name="create">Creates a new instance of the database. The simulator calls it for every startup of every node, and disposes of the result.</param>
    public SimulatedDatabase(Func<ReplicatedDatabase> create)
    {
        ArgumentNullException.ThrowIfNull(create);
        using ReplicatedDatabase database = create();
        (_create, _commands) = (create, database.Commands);
    }

    internal override byte[] InitialCommand => CommandFormat.Migrate;

    internal override IStateMachine Create() => _create();

    internal override bool IsInitialized(IStateMachine machine) => SchemaVersionOf(machine) > 0;

    internal override DatabaseState StateOf(IStateMachine machine) => new((ReplicatedDatabase)machine);

    internal override byte[] Encode(object command) => _commands.Write(command);

    internal override DecodedCommand Decode(IStateMachine machine, byte[] command, byte[] reply)
    {
        using var culture = new InvariantCultureScope(isWanted: true);

        // A scenario that was edited by hand can contain any bytes.
        DatabaseCommandType? type = CommandFormat.TryRead(command, out string name, out ReadOnlySpan<byte> json) ? _commands.Find(name) : null;
        object? decoded = type?.Read(json);
        if (Reply.ReadRejection(reply) is not { } rejection)
            return new(decoded, type?.ReadReply(Reply.ResultOf(reply).Span), Failure: null, ReachedHandler: type is not null);

        Exception failure = rejection.ToException(((ReplicatedDatabase)machine).Runner.Failures.Find(rejection.Index));
        bool hasRun = rejection.Kind is RejectionKind.Sql or RejectionKind.Exception or RejectionKind.RowCount;
        return new(decoded, Reply: null, failure, ReachedHandler: type is not null && hasRun);
    }

    internal override void Verify(IStateMachine machine, in ApplyContext context)
    {
        if (SchemaVersionOf(machine) is var version && version < context.Version)
            throw new InvalidOperationException($"The migration from version {version} to {context.Version} failed, and was rolled back.");
    }

    private static int SchemaVersionOf(IStateMachine machine) => ((ReplicatedDatabase)machine).Files.Existing?.Writer.SchemaVersion ?? 0;
}
