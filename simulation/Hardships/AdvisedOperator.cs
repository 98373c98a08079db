using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Recovery;
using DEngine.Simulation.Plans;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Hardships;

/// <summary>An operator who knows nothing of the world but each node's <see cref="Advice"/>, and takes no other step.</summary>
internal sealed class AdvisedOperator(SimulatedWorld world, RunPlan plan, KeptValues values)
{
    private const string Deleted = "asked to delete keys and compact";
    private const int DeletionsBeforeReplacing = 3;

    private readonly HashSet<int> _replacing = [];
    private readonly List<string> _steps = [];
    private TimeSpan _busyUntil;

    /// <summary>The files that were moved away can be put back. No loss is excused then, whatever a node warns of.</summary>
    public bool HasFiles { get; set; } = true;

    /// <summary>The files are gone, and a node has warned that no key would be left.</summary>
    public bool HasDeclinedEmptyStore { get; private set; }

    /// <summary>What the operator has done, for the reason of a failure.</summary>
    public string Steps => _steps.Count == 0 ? "nothing" : string.Join(", ", _steps.Distinct());

    /// <summary>Asks every node, and takes the next step. False: no node has advice.</summary>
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

    /// <summary>The error of a put that is refused for lack of room gives the same advice as a node whose disk is full.</summary>
    private Advice AdviceOf(SimulatedNode node) => (node.Health with { IsDiskFull = node.Health.IsDiskFull || (node.IsLeader && values.IsRefusedRoom) }).Advice;

    private void Follow(SimulatedNode node, Advice advice)
    {
        switch (advice)
        {
            case Advice.ResetAndReplace:
            case Advice.MakeRoom when HasMissedDeletions(node):
                world.Empty(node);
                Note($"reset {node.Id}");
                break;
            case Advice.Replace or Advice.Join when _replacing.Add(node.Position):
                world.Operator.Replace(node.Position, TimeSpan.MaxValue);
                Note($"replaced {node.Id}");
                break;
            case Advice.RestoreMajority:
                RestoreMajority();
                break;
            case Advice.MakeRoom when node.Disk.CapacityBytes < plan.Disk.CapacityBytes && !node.Health.LacksRoomForState:
                // Deletions would reach this follower only behind the puts that do not fit, so it is told to make room on its volume.
                node.Disk.CapacityBytes = plan.Disk.CapacityBytes;
                Note($"enlarged the volume of {node.Id}");
                break;
            case Advice.MakeRoom:
                values.DeleteHalfAndCompact();
                Note(Deleted);
                break;
            default:
                // Processes that end are started again by their supervisor, and the rest is waiting.
                break;
        }
    }

    /// <summary>Its old data fills its disk, so it can take no state however small that gets. Its advice is then to replace it.</summary>
    private bool HasMissedDeletions(SimulatedNode node) =>
        node is { Health.LacksRoomForState: true, Node.AppliedIndex: > 0 } && _steps.Count(step => step == Deleted) >= DeletionsBeforeReplacing;

    private void RestoreMajority()
    {
        SimulatedNode[] lacking = Array.FindAll(world.Nodes.ToArray(), node => HasFiles && node.HasPageAway);
        foreach (SimulatedNode node in lacking) world.Restart(node, node.PutPageBack);
        if (lacking.Length > 0)
        {
            Note("put the missing files back");
            return;
        }

        (LossAnswer Answer, LossCost Cost)[] previews = [.. world.Nodes.ToArray().Select(node => node.Node?.PreviewLoss([]) ?? default)];
        if (Array.Exists(previews, preview => preview.Cost.EmptiesStore))
        {
            HasDeclinedEmptyStore = !HasFiles;
            Note("declined to empty the store");
            return;
        }

        if (!HasFiles) values.GiveUpAfter(previews.Max(preview => preview.Answer.Last.Index));
        world.AcceptLosses();
        Note("asked to accept the loss");
    }

    /// <summary>A step gets time to take effect before the next one is taken.</summary>
    private void Note(string step)
    {
        _steps.Add(step);
        _busyUntil = world.Queue.Now + (plan.Node.Raft.ElectionTimeoutMax * 10);
    }
}
