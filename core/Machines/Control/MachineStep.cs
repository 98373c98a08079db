using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Services;

namespace DEngine.Core.StateMachine.Control;

/// <summary>
/// The kind of a step, which is the work that a log entry requires of a replica. "The subject" below is the step's numeric argument, whose meaning
/// depends on the kind. The values are stored in snapshots, so never renumber them.
/// </summary>
internal enum StepKind : byte
{
    /// <summary>Applies the step's bytes as a command.</summary>
    Command = 1,

    /// <summary>Starts from the initial state whose snapshot pieces are in the step's bytes.</summary>
    Begin = 2,

    /// <summary>
    /// Switches to the version in the step's context. The subject is the previous version plus one, or 0 if release 0.3.0 or older wrote the step.
    /// </summary>
    Version = 3,

    /// <summary>
    /// Records the digest of the replies so far. If the subject is 1, it also records the digest of the state. From feature level 0.9, the step's bytes
    /// list the <see cref="MachineCode.StateMembers"/> that this digest covers.
    /// </summary>
    Check = 4,

    /// <summary>A majority reported the step's digest for their replies, at the check whose index is the subject.</summary>
    RepliesAgreed = 5,

    /// <summary>
    /// A majority reported the step's digest and shape (the identifier of the state's format) for their state, at the check whose index is the
    /// subject.
    /// </summary>
    StateAgreed = 6,

    /// <summary>Skips the command whose index is the subject.</summary>
    Skip = 7,

    /// <summary>Adopts the state of the node whose ID is the subject.</summary>
    Adopt = 8,

    /// <summary>
    /// Applies the step's bytes as the body of a <see cref="ServiceCommand"/> or of a <see cref="CommandBatch"/>. Used from feature level 0.4.
    /// </summary>
    Service = 9,
}

/// <summary>The work that a log entry requires of a state machine's replica. A halted replica keeps its steps, and executes them when it runs again.</summary>
internal readonly record struct MachineStep(
    StepKind Kind, ApplyContext Context, ReadOnlyMemory<byte> Bytes = default, long Subject = 0, ulong Digest = 0, uint Shape = 0)
{
    /// <summary>The approximate memory that a step uses in addition to its bytes.</summary>
    public const int OverheadBytes = 96;

    public long Index => Context.Index;

    public LogPosition Position => new(Context.Term, Context.Index);

    public bool IsOperatorDecision => Kind is StepKind.Skip or StepKind.Adopt;

    /// <summary>
    /// The build of the application that has executed the step when it was new, or 0 if that is unknown or does not matter. Only an adoption and a step
    /// that <see cref="RunsCode"/> can have one. It is stored in <see cref="Digest"/>, which those steps do not otherwise use.
    /// </summary>
    public ulong Build => Kind is StepKind.RepliesAgreed or StepKind.StateAgreed ? 0 : Digest;

    /// <summary>
    /// The build that was in effect for a command, if that is not the step's <see cref="Build"/>, and otherwise 0. It is stored in <see cref="Subject"/>,
    /// which commands do not otherwise use.
    /// </summary>
    public ulong LeaderBuild => Kind is StepKind.Command or StepKind.Service ? (ulong)Subject : 0;

    /// <summary>The version before the upgrade, for a <see cref="StepKind.Version"/> step.</summary>
    public int PreviousVersion => (Subject > 0 ? (int)Subject : Context.Version) - 1;

    /// <summary>Whether the step is a <see cref="CommandBatch"/>. It has no kind of its own, because earlier releases keep it as a service's step.</summary>
    public bool IsBatch => Kind == StepKind.Service && CommandBatch.IsIn(Bytes.Span);

    /// <summary>The number of the application's commands, timers or call results in the step.</summary>
    public int CommandCount => IsBatch ? CommandBatch.CountIn(Bytes.Span) : RunsCode && Kind != StepKind.Version ? 1 : 0;

    /// <summary>Whether the step runs one of the application's handlers, as opposed to only the engine's bookkeeping.</summary>
    public bool RunsCode => Kind is StepKind.Command or StepKind.Version || IsBatch
        || (Kind == StepKind.Service && (ServiceCommand.IsCall(Bytes.Span) || ServiceCommand.MayRunStoredCommand(Bytes.Span)));

    /// <summary>The oldest version that the application's code must still support to execute a step that <see cref="RunsCode"/>.</summary>
    public int OldestVersion => Kind == StepKind.Version ? PreviousVersion : Context.Version;

    /// <summary>See <see cref="EndOfArchive"/>.</summary>
    public bool EndsArchive => Kind == StepKind.RepliesAgreed && Subject == 0;

    /// <summary>
    /// Returns the marker that follows the last step that a restore has taken from an archive. It is encoded as an agreement on check 0, which release 0.4.0
    /// ignores, so it can be written at every feature level.
    /// </summary>
    public static MachineStep EndOfArchive(in MachineStep last) => new(StepKind.RepliesAgreed, last.Context);

    /// <summary>Returns this step with the given <see cref="Build"/> and, if that was not the build in effect, with a <see cref="LeaderBuild"/>.</summary>
    public MachineStep ExecutedBy(ulong build, ulong inEffect) => build != inEffect && Kind is StepKind.Command or StepKind.Service
        ? this with { Digest = build, Subject = (long)inEffect }
        : this with { Digest = build };

    public static MachineStep Read(BinaryReader reader) =>
        new(reader.ReadEnum<StepKind>(), ReadContext(reader), reader.ReadBlock(), reader.ReadInt64(), reader.ReadUInt64(), reader.ReadUInt32());

    public void Write(BinaryWriter writer)
    {
        writer.Write((byte)Kind);
        writer.Write(Context.Index);
        writer.Write(Context.Term);
        writer.Write(Context.Time.Ticks);
        writer.Write(Context.Level.Value);
        writer.Write(Context.Version);
        if (Context.Level >= FeatureLevel.Fourth)
        {
            writer.Write(Context.DateMs);
            writer.Write(Context.History);
            writer.Write(Context.Caller ?? "");
        }

        writer.WriteBlock(Bytes.Span);
        writer.Write(Subject);
        writer.Write(Digest);
        writer.Write(Shape);
    }

    private static ApplyContext ReadContext(BinaryReader reader)
    {
        var context = new ApplyContext(reader.ReadInt64(), reader.ReadInt64(), new TimeSpan(reader.ReadInt64()))
        {
            Level = FeatureLevel.From(reader.ReadUInt16()),
            Version = reader.ReadInt32(),
        };
        return context.Level < FeatureLevel.Fourth ? context
            : context with { DateMs = reader.ReadInt64(), History = reader.ReadUInt64(), Caller = reader.ReadString() is [_, ..] caller ? caller : null };
    }
}
