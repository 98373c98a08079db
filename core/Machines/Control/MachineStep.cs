using DEngine.Protocol.Identity;
using DEngine.Protocol.Services;

namespace DEngine.Core.StateMachine.Control;

/// <summary>The numbers are in snapshots: never renumber.</summary>
internal enum StepKind : byte
{
    /// <summary>Apply the bytes.</summary>
    Command = 1,

    /// <summary>Begin with the state whose pieces are in the bytes.</summary>
    Begin = 2,

    /// <summary>The cluster's version is the context's from here on. The subject is the version before, plus one; 0: release 0.3.0 or older wrote the step.</summary>
    Version = 3,

    /// <summary>Note the replies so far; with subject 1, the state too.</summary>
    Check = 4,

    /// <summary>A majority had the digest of replies at the check whose index is the subject.</summary>
    RepliesAgreed = 5,

    /// <summary>A majority had the digest of state, in the shape, at the check whose index is the subject.</summary>
    StateAgreed = 6,

    /// <summary>The command whose index is the subject is left out.</summary>
    Skip = 7,

    /// <summary>The state of the node whose id is the subject is the right one.</summary>
    Adopt = 8,

    /// <summary>Apply the bytes as the body of a <see cref="ServiceCommand"/> or of a <see cref="CommandBatch"/>. From feature level 0.4 on.</summary>
    Service = 9,
}

/// <summary>What an entry asks of a state machine's replica. A halted replica keeps its steps, and takes them when it runs again.</summary>
internal readonly record struct MachineStep(
    StepKind Kind, ApplyContext Context, ReadOnlyMemory<byte> Bytes = default, long Subject = 0, ulong Digest = 0, uint Shape = 0)
{
    /// <summary>About what a step takes in memory beside its bytes.</summary>
    public const int OverheadBytes = 96;

    public long Index => Context.Index;

    /// <summary>Of a <see cref="StepKind.Version"/>.</summary>
    public int PreviousVersion => (Subject > 0 ? (int)Subject : Context.Version) - 1;

    /// <summary>Whether the step is a <see cref="CommandBatch"/>. It has no kind of its own, because earlier releases keep it as a service's step.</summary>
    public bool IsBatch => Kind == StepKind.Service && CommandBatch.IsIn(Bytes.Span);

    /// <summary>The number of the application's commands, timers or call results in the step.</summary>
    public int CommandCount => IsBatch ? CommandBatch.CountIn(Bytes.Span) : RunsCode && Kind != StepKind.Version ? 1 : 0;

    /// <summary>It runs a handler of the application, and is not just the engine's bookkeeping.</summary>
    public bool RunsCode => Kind is StepKind.Command or StepKind.Version || IsBatch
        || (Kind == StepKind.Service && (ServiceCommand.IsCall(Bytes.Span) || ServiceCommand.IsForKept(Bytes.Span)));

    /// <summary>The oldest version whose branch a step that <see cref="RunsCode"/> needs.</summary>
    public int OldestVersion => Kind == StepKind.Version ? PreviousVersion : Context.Version;

    /// <summary>See <see cref="EndOfArchive"/>.</summary>
    public bool EndsArchive => Kind == StepKind.RepliesAgreed && Subject == 0;

    /// <summary>
    /// Follows the last step that a restore has taken from an archive. It has the form of an agreement on no check, which release 0.4.0 passes over, so it can be
    /// written at every feature level.
    /// </summary>
    public static MachineStep EndOfArchive(in MachineStep last) => new(StepKind.RepliesAgreed, last.Context);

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
