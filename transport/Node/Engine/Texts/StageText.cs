using DEngine.Core.Nodes;
using DEngine.Core.Recovery;
using DEngine.Protocol.Primitives;
using DEngine.Runtime.EventLoop;

namespace DEngine.Engine.Texts;

/// <summary>Describes the stage and progress of a startup or a catch-up, for probes, rejections, the web UI and the log.</summary>
internal static class StageText
{
    private const double MiB = 1 << 20;

    /// <returns>A clause about the node, in ASCII that needs no escaping in JSON.</returns>
    public static string DescribeStartup(StartStage stage, long done, long total) => stage switch
    {
        StartStage.Opens => "it is opening its data directory",
        StartStage.ReadsSnapshot => $"it has read {FormatProgress(done, total)} of its snapshot",
        StartStage.ReadsPages => FormattableString.Invariant($"it has read {done:N0} of {total:N0} pages"),
        StartStage.ReadsLog => FormattableString.Invariant($"it has read {done:N0} entries of its log"),
        StartStage.InstallsState => "it has read its data and is installing its state",
        StartStage.AppliesLog => FormattableString.Invariant($"it has applied {done:N0} of {total:N0} entries"),
        _ => throw new InvariantViolationException($"unknown stage {stage}"),
    };

    /// <returns>A sentence, or null if the stage is <see cref="LagStage.None"/>.</returns>
    public static string? DescribeLag(LagStage stage, LoopCounters counters) => stage switch
    {
        LagStage.None => null,
        LagStage.FillsGap => $"In the meantime, it is requesting the entries after {counters[NodeNumber.LastIndex]} from the other nodes.",
        LagStage.AwaitsLeader => "This node is waiting while the leader looks up the entries that it is missing, or prepares a snapshot for it.",
        LagStage.ReceivesState =>
            $"This node is receiving a snapshot from the leader, and has received {FormatProgress(counters.Lag.ReceivedBytes, counters.Lag.StateBytes)}.",
        LagStage.BuildsState =>
            "This node is loading the snapshot that it received from the leader, "
            + $"and has read {FormatProgress(counters.Lag.BuiltBytes, counters.Lag.StateBytes)}.",
        LagStage.RejectsState => "This node cannot use the snapshot that the leader sent, and will receive it again. The node's log says why.",
        LagStage.AppliesEntries =>
            $"This node has not caught up yet: it has applied the log up to entry {counters[NodeNumber.AppliedIndex]} of {counters.Lag.TargetIndex}.",
        _ => throw new InvariantViolationException($"unknown stage {stage}"),
    };

    /// <summary>
    /// Formats progress in MiB. The total is omitted once it is exceeded, because the size of a snapshot that was set aside is not known in advance.
    /// </summary>
    private static string FormatProgress(long done, long total) =>
        done > total ? FormattableString.Invariant($"{done / MiB:0.0} MiB") : FormattableString.Invariant($"{done / MiB:0.0} of {total / MiB:0.0} MiB");
}
