using System.Buffers;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Locks;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Machines.Transactions;

/// <summary>
/// The simulator's stand-in for a SQL database. Its four rows of 16 bits are packed into the one number of a <see cref="CustomMachine"/>. It executes whatever
/// the write lock admits, and verifies nothing. The upgrade to version 2 multiplies every row.
/// </summary>
internal sealed class RowDatabase(int version, MachineForms forms = default)
    : CustomMachine(forms, new CustomState(0), defaultPieceBytes: 4), IVersionedStateMachine, IWriteLockObserver
{
    public const int RowCount = 4, MigrationFactor = 3;

    private const int RowBits = 16;

    private readonly List<(LockRequest? Commit, int Kept)> _unpublished = [];
    private int _commandsUntilFault;

    public static MachineDefinition Plain { get; } = new(() => new RowDatabase(1), dice => [(byte)('a' + dice.Next(26))], () => new SerialModel().Check);

    /// <summary>The variant with two releases, commands that fail on every node, and commands that fail on one.</summary>
    public static MachineDefinition Faults { get; } = Plain with
    {
        Create = () => new RowDatabase(2),
        CreateOld = () => new RowDatabase(1),
        MakeCommand = dice => dice.Next(80) == 0 ? [Meter.Poison] : Plain.MakeCommand(dice),
        MayFail = true,
    };

    public int Version => version;

    /// <summary>The last view that the replica has reported, or null if it has reported none.</summary>
    public LockView? View { get; private set; }

    /// <summary>The application that uses this instance, or null if there is none.</summary>
    public TransactionHost? Host { get; set; }

    public static ushort Get(ulong rows, int row) => (ushort)(rows >> (row * RowBits));

    /// <summary>Returns the rows after the statements. Both the replicas and the trial use it.</summary>
    public static ulong Execute(ulong rows, IEnumerable<RowStatement> statements)
    {
        foreach ((RowVerb verb, int row, ushort value) in statements)
        {
            if (verb is RowVerb.Set or RowVerb.Add) rows = With(rows, row, verb == RowVerb.Set ? value : Get(rows, row) + value);
        }

        return rows;
    }

    /// <summary>Sometimes makes one command fail in this process.</summary>
    public void Arm(ref DeterministicRandom random) => _commandsUntilFault = random.Chance(0.3) ? 1 + (int)random.Next(60) : 0;

    public override IStateMachine With(MachineForms forms) => new RowDatabase(version, forms);

    /// <summary>Replies with the number of a commit's transactions that were kept, or with the new value of the row that another command has written.</summary>
    public override void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply)
    {
        RowScript[] kept = [.. RowScript.In(command).TakeWhile(script => !script.Statements.Exists(statement => statement.Verb == RowVerb.Fail))];
        Current.Sum = Execute(Current.Sum, kept.SelectMany(script => script.Statements));
        if ((context.Level >= FeatureLevel.Second && --_commandsUntilFault == 0) || Meter.IsPoison(context, command))
            throw new InvalidOperationException("The database is broken.");
        LockRequest? commit = CommitCommand.FindRequest(command);
        if (Host is not null) _unpublished.Add((commit, kept.Length));
        Forms.Write(reply, BitConverter.GetBytes(commit is null ? Get(Current.Sum, kept[0].Statements[0].Row) : (ushort)kept.Length));
    }

    public void OnVersionRaised(int previousVersion, in ApplyContext context)
    {
        for (int row = 0; row < RowCount && context.Version == 2; row++) Current.Sum = With(Current.Sum, row, Get(Current.Sum, row) * MigrationFactor);
    }

    public override void Reset(CustomState state)
    {
        base.Reset(state);
        _unpublished.Clear();
    }

    public override void Publish(long appliedIndex)
    {
        base.Publish(appliedIndex);
        foreach ((LockRequest? commit, int kept) in _unpublished) Host!.OnPublished(commit, kept);
        _unpublished.Clear();
    }

    public void OnLockPublished(LockView view)
    {
        View = view;
        Host?.OnView(view);
    }

    public void OnStalled(bool isStalled) => Host?.Coordinator.OnStalled(isStalled, Host.Node.Now);

    public void OnCommitSkipped(LockRequest commit) =>
        Host?.Coordinator.OnSendFailed(commit, new OperationCanceledException(), mayBeApplied: false, Host.Node.Now);

    private static ulong With(ulong rows, int row, int value) => rows ^ ((ulong)(ushort)(Get(rows, row) ^ value) << (row * RowBits));
}
