using DEngine.Core.Nodes.Machines;
using DEngine.Core.Output;
using DEngine.Core.StateMachine.Replicas;
using Microsoft.Extensions.Logging;

namespace DEngine.StateMachines;

/// <summary>Logs that a state machine halts or runs again.</summary>
internal static partial class MachinesLog
{
    private const string IfCauseIsLocal =
        "If the cause is local to this node, such as a full disk, just fix it: the node then copies the state from a healthy member.";

    public static void OnEvent(ILogger logger, uint node, NodeEvent happened)
    {
        if (happened is MachineHalted halted)
            Halted(logger, halted.Failure, halted.Failure is null || halted.IsAlone ? halted.Reason : $"{halted.Reason} {IfCauseIsLocal}");
        else if (happened is MachineResumed resumed) Resumed(logger, resumed.Name, node, resumed.Index);
        else if (happened is MachineEditAccepted edit) EditAccepted(logger, node, edit.Name, string.Join(", ", edit.Additions));
        else if (happened is MachineWarning warning) Warned(logger, node, warning.Text);
        else if (happened is MachineUnchecked replayed) Unchecked(logger, node, replayed.Name, replayed.Index);
        else if (happened is LoneHaltChanged { Halt: { Fault: not null } lone }) NotReady(logger, node, lone.Describe());
    }

    [LoggerMessage(300, LogLevel.Error, "{Reason} The store and the other state machines keep running")]
    private static partial void Halted(ILogger logger, Exception? failure, string reason);

    [LoggerMessage(301, LogLevel.Information, "The state machine \"{Name}\" runs again on node {Node}, as of entry {Index}")]
    private static partial void Resumed(ILogger logger, string name, uint node, long index);

    [LoggerMessage(302, LogLevel.Warning, "Node {Node} is not ready. {Reason}")]
    private static partial void NotReady(ILogger logger, uint node, string reason);

    [LoggerMessage(303, LogLevel.Warning, "[Node {Node}] {Text}")]
    private static partial void Warned(ILogger logger, uint node, string text);

    [LoggerMessage(304, LogLevel.Information, "Node {Node} has accepted additions to the state machine \"{Name}\" without a new version: {Additions}. "
        + "Only a cluster of one member without continuous backup does this (docs/guides/releases.md)")]
    private static partial void EditAccepted(ILogger logger, uint node, string name, string additions);

    [LoggerMessage(910, LogLevel.Warning, "Node {Node} has applied entries of the state machine \"{Name}\" unchecked: its state at entry {Index} cannot be "
        + "compared with the hash in the log, which was recorded by a release that stores the state differently. This is expected after a change to the "
        + "state's type. But if the code also gives old commands a different effect, acknowledged data has changed on this node. Verify the data before you "
        + "update another node, and roll back if it is wrong. A rollback restores the data only until this node's next snapshot, which a version upgrade "
        + "or a growing log causes, and which may otherwise be written after 24 hours (docs/guides/releases.md)")]
    private static partial void Unchecked(ILogger logger, uint node, string name, long index);
}
