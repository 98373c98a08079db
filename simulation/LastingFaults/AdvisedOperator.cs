using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Recovery;
using DEngine.Simulation.Plans;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.LastingFaults;

/// <summary>A simulated operator who sees only each node's <see cref="Advice"/>, and takes only the recommended steps.</summary>
internal sealed class AdvisedOperator(SimulatedWorld world, RunPlan plan, AcknowledgedValues values)
{
    private const string Deleted = "asked to delete keys and compact";
    private const int DeletionsBeforeReplacing = 3;

    private readonly HashSet<int> _replacing = [];
    private readonly List<string> _steps = [];
    private TimeSpan _busyUntil;

    /// <summary>Whether the files that were moved away can be put back. If they can, no data loss is tolerated, even if a node warns about it.</summary>
    public bool HasFiles { get; set; } = true;

    /// <summary>Whether the operator declined to accept a loss, because the files are permanently gone and a node warned that no key would remain.</summary>
    public bool HasDeclinedEmptyStore { get; private set; }

    /// <summary>A list of the steps that the operator has taken, for failure messages.</summary>
    public string Steps => _steps.Count == 0 ? "nothing" : string.Join(", ", _steps.Distinct());

    /// <summary>Asks every node for advice, and takes the next step. Returns false if no node has any advice.</summary>
    public bool FollowAdvice()
    {
        _replacing.RemoveWhere(node => world.Operator.OutcomeOf(node).Stage != ReplacementStage.Waits);
        SimulatedNode[] advising = Array.FindAll(world.Nodes.ToArray(), node => node.Node is not null && AdviceOf(node) != Advice.None);
        foreach (SimulatedNode node in advising)
        {
            if (world.Queue.Now >= _busyUntil) Follow(node, AdviceOf(node));
        }

        return advising.Length > 0;
    }

    /// <summary>Returns a node's advice. The error for a put that is rejected for lack of space gives the same advice as a node whose disk is full.</summary>
    private Advice AdviceOf(SimulatedNode node) =>
        (node.Health with { IsDiskFull = node.Health.IsDiskFull || (node.IsLeader && values.WasRejectedForSpace) }).Advice;

    private void Follow(SimulatedNode node, Advice advice)
    {
        switch (advice)
        {
            case Advice.FreeDiskSpace when HasMissedDeletions(node) && IsNeededForQuorum(node):
                Enlarge(node, node.Disk.CapacityBytes * 2);
                break;
            case Advice.ResetAndReplace:
            case Advice.FreeDiskSpace when HasMissedDeletions(node):
                world.Empty(node);
                RecordStep($"reset {node.Id}");
                break;
            case Advice.Replace or Advice.Join when _replacing.Add(node.Position):
                world.Operator.Replace(node.Position, TimeSpan.MaxValue);
                RecordStep($"replaced {node.Id}");
                break;
            case Advice.RestoreMajority:
                RestoreMajority();
                break;
            case Advice.FreeDiskSpace when node.Disk.CapacityBytes < plan.Disk.CapacityBytes && !node.Health.LacksSpaceForState:
                // Deletions would reach this follower only after the puts that do not fit, so the advice is to add space to its volume.
                Enlarge(node, plan.Disk.CapacityBytes);
                break;
            case Advice.FreeDiskSpace when Array.Find(world.Nodes.ToArray(), BlocksDeletions) is { } follower:
                Enlarge(follower, world.Nodes[world.LeaderOr(0)].Disk.CapacityBytes);
                break;
            case Advice.FreeDiskSpace:
                values.DeleteHalfAndCompact();
                RecordStep(Deleted);
                break;
            default:
                // A supervisor restarts processes that exit, and for any other advice the operator only has to wait.
                break;
        }
    }

    /// <summary>
    /// Returns true if the node's old data fills its disk, so that it cannot receive the state however small that becomes. The advice is then to replace the
    /// node, unless the quorum needs it.
    /// </summary>
    private bool HasMissedDeletions(SimulatedNode node) =>
        node is { Health.LacksSpaceForState: true, Node.AppliedIndex: > 0 } && _steps.Count(step => step == Deleted) >= DeletionsBeforeReplacing;

    /// <summary>
    /// Returns true if a leader with a larger disk cannot commit a write, because the quorum needs this full follower.
    /// Deletions would wait in the log after that write.
    /// </summary>
    private bool BlocksDeletions(SimulatedNode node) => node.Node is not null && AdviceOf(node) == Advice.FreeDiskSpace
        && world.LeaderOr(-1) is >= 0 and var leader && world.Nodes[leader].Node!.Raft is var raft && raft.CommitIndex < raft.Log.LastIndex
        && node.Disk.CapacityBytes < world.Nodes[leader].Disk.CapacityBytes && IsNeededForQuorum(node);

    private bool IsNeededForQuorum(SimulatedNode node) => !world.Members.IsQuorum(
        voter => voter != node.Id && world.IsIntact(voter, world.Members) && world.Nodes[(int)voter.Value - 1].Aftermath != Aftermath.Down);

    private void Enlarge(SimulatedNode node, long capacityBytes)
    {
        node.Disk.CapacityBytes = capacityBytes;
        RecordStep($"enlarged the volume of {node.Id}");
    }

    private void RestoreMajority()
    {
        SimulatedNode[] lacking = Array.FindAll(world.Nodes.ToArray(), node => HasFiles && node.HasMovedPage);
        foreach (SimulatedNode node in lacking) world.Restart(node, node.PutPageBack);
        if (lacking.Length > 0)
        {
            RecordStep("put the missing files back");
            return;
        }

        (LossAnswer Answer, LossCost Cost)[] previews = [.. world.Nodes.ToArray().Select(node => node.Node?.PreviewLoss([]) ?? default)];
        if (Array.Exists(previews, preview => preview.Cost.EmptiesStore))
        {
            HasDeclinedEmptyStore = !HasFiles;
            RecordStep("declined to empty the store");
            return;
        }

        if (!HasFiles) values.GiveUpAfter(previews.Max(preview => preview.Answer.Last.Index));
        world.AcceptLosses();
        RecordStep("asked to accept the loss");
    }

    /// <summary>Records a step, and gives it time to take effect before the next one is taken.</summary>
    private void RecordStep(string step)
    {
        _steps.Add(step);
        _busyUntil = world.Queue.Now + (plan.Node.Raft.ElectionTimeoutMax * 10);
    }
}
