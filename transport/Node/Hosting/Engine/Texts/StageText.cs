using DEngine.Core.Nodes;
using DEngine.Core.Recovery;
using DEngine.Protocol.Primitives;
using DEngine.Runtime.EventLoop;

namespace DEngine.Engine.Texts;

/// <summary>Words the stage and the progress of a start and of catching up, for probes, refusals, the live page and the log.</summary>
internal static class StageText
{
    private const double MiB = 1 << 20;

    /// <returns>A clause about the node, in ASCII that needs no escaping in JSON.</returns>
    public static string OfStart(StartStage stage, long done, long total) => stage switch
    {
        StartStage.Opens => "it is opening its data directory",
        StartStage.ReadsSnapshot => $"it has read {Share(done, total)} of its snapshot",
        StartStage.ReadsPages => FormattableString.Invariant($"it has read {done:N0} of {total:N0} pages"),
        StartStage.ReadsLog => FormattableString.Invariant($"it has read {done:N0} entries of its log"),
        StartStage.InstallsState => "it has read its data and is putting its state in place",
        StartStage.AppliesLog => FormattableString.Invariant($"it has applied {done:N0} of {total:N0} entries"),
        _ => throw new InvariantViolationException($"unknown stage {stage}"),
    };

    /// <returns>A sentence; null: the stage is <see cref="LagStage.None"/>.</returns>
    public static string? OfLag(LagStage stage, LoopCounters counters) => stage switch
    {
        LagStage.None => null,
        LagStage.FillsGap => $"Meanwhile it asks the other nodes for the entries after {counters[NodeNumber.LastIndex]}.",
        LagStage.AwaitsLeader => "This node waits while its leader looks up the entries that the node lacks, or prepares the whole state for it.",
        LagStage.ReceivesState => $"This node receives the state from its leader, and has {Share(counters.Lag.ReceivedBytes, counters.Lag.StateBytes)}.",
        LagStage.BuildsState =>
            $"This node has received the state from its leader, builds it, and has read {Share(counters.Lag.BuiltBytes, counters.Lag.StateBytes)}.",
        LagStage.RefusesState => "This node cannot use the state that its leader has sent, and gets it again. The node's log says why.",
        LagStage.AppliesEntries =>
            $"This node has not caught up yet: it has applied the log up to entry {counters[NodeNumber.AppliedIndex]} of {counters.Lag.TargetIndex}.",
        _ => throw new InvariantViolationException($"unknown stage {stage}"),
    };

    /// <summary>The size of a snapshot that was set aside is not known beforehand.</summary>
    private static string Share(long done, long total) =>
        done > total ? FormattableString.Invariant($"{done / MiB:0.0} MiB") : FormattableString.Invariant($"{done / MiB:0.0} of {total / MiB:0.0} MiB");
}
