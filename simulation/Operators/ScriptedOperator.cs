using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Recovery;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.LastingFaults;
using DEngine.Simulation.Plans;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Operators;

/// <summary>
/// The operator of a simulated cluster. It knows which fault was injected, and applies the runbook's remedy for it. It does so only once a node advises that
/// remedy, so a run without the advice misses its deadline.
/// </summary>
internal sealed class ScriptedOperator(SimulatedWorld world, RunPlan plan)
{
    private readonly List<string> _steps = [];
    private TimeSpan _busyUntil;
    private TimeSpan? _leaderSeenAt;

    public ReplacementCommands Replacements { get; } = new(world, plan.Node.Raft.HeartbeatInterval / 2);

    /// <summary>The remedies for each state machine that can halt. They are also applied while faults are injected.</summary>
    public IReadOnlyList<MachineOperator> Machines { get; } =
        world.Machine is { MayHalt: true } first ? [.. first.All.Select(machine => new MachineOperator(world, plan, machine))] : [];

    /// <summary>Whether members that have lost their directory are replaced. Until then, the cluster has to do without them.</summary>
    public bool ReplacesMembers { get; set; }

    /// <summary>The values that a run with a lasting fault has stored, which the operator may delete or give up.</summary>
    public AcknowledgedValues? Values { get; set; }

    /// <summary>Whether the files that were moved away can be put back. If they can, no data loss is tolerated, even if a node warns about it.</summary>
    public bool HasFiles { get; set; } = true;

    /// <summary>Whether the operator declined to accept a loss, because the files are permanently gone and a node warned that no key would remain.</summary>
    public bool HasDeclinedEmptyStore { get; private set; }

    /// <summary>A list of the steps that the operator has taken, for failure messages.</summary>
    public string Steps => _steps.Count == 0 ? "nothing" : string.Join(", ", _steps.Distinct());

    private TimeSpan Patience => plan.Node.Raft.ElectionTimeoutMax * 10;

    /// <summary>Takes the next step that is due.</summary>
    /// <returns>The fault that still needs a remedy, or null if there is none.</returns>
    public string? Act()
    {
        if (_leaderSeenAt is null || world.LeaderOr(-1) >= 0) _leaderSeenAt = world.Queue.Now;
        string? pending = null;
        foreach (SimulatedNode node in world.Nodes)
        {
            if (FindRemedy(node) is not { } remedy) continue;
            pending ??= remedy.IsAdvised ? $"the remedy does not work ({remedy.Name})" : $"no node advises the remedy ({remedy.Name})";
            if (!remedy.IsAdvised || world.Queue.Now < _busyUntil) continue;
            remedy.Apply();
            _steps.Add(remedy.Name);
            _busyUntil = world.Queue.Now + Patience;
        }

        return pending;
    }

    /// <summary>Returns whether a node that has lost its directory has yet to regain its vote, and can do so without other changes to the members.</summary>
    public bool NeedsReplacement(SimulatedNode node)
    {
        if (world.LeaderOr(-1) is not (>= 0 and var leader) || !world.TakesPart(world.Nodes[leader])) return false;
        if (node.FinalState != FinalState.Whole || world.Network.IsCut(leader, node.Position) || (node.HasOwnDirectory && !node.WasWiped)) return false;
        if (world.Members.IsVoter(node.Id) && world.TakesPart(node)) return false;

        // Witnesses may not be a majority, during the replacement or after it.
        Member[] others = [.. world.Members.Members.ToArray().Where(member => member.IsVoter && member.Id != node.Id)];
        return (2 * others.Count(member => member.IsWitness)) + (node.IsWitness ? 1 : 0) <= others.Length;
    }

    private Remedy? FindRemedy(SimulatedNode node)
    {
        if (node.Node is not { Raft: var raft } || node.HasLeftLoop) return null;
        Advice advice = node.Health.Advice;
        if (raft.IsAbandoned && !world.HasAcceptedLoss) throw new ViolationException($"REC {node.Id} is abandoned, but no operator has accepted a loss");
        bool isReplaced = ReplacesMembers && NeedsReplacement(node);

        // Another cluster's directory shows as a rejected handshake instead. An old copy that no peer can tell from the current one just catches up.
        bool isAdvisedToReplace = advice is Advice.Replace or Advice.ResetAndReplace or Advice.Join || !world.Members.IsMember(node.Id)
            || node.HasForeignDirectory || raft.CommitIndex >= world.States.LastIndex;
        if (raft.IsAbandoned || (isReplaced && !node.HasOwnDirectory)) return new($"reset {node.Id}", isAdvisedToReplace, () => world.Empty(node));
        if (Values is not null && DiskSpaceRemedy.Find(world, plan, node, Values) is { } space) return space;
        if (isReplaced)
        {
            bool hasBegun = world.IsIntact(node.Id, world.Members);
            return new($"replace {node.Id}", isAdvisedToReplace || hasBegun, () => Replacements.ReplaceUnlessPending(node.Position));
        }

        if (!raft.IsRecovering || world.Queue.Now - _leaderSeenAt < Patience || !world.HasMajorityLostData) return null;

        // A node whose log lacks the current members cannot tell that a majority of them has lost data.
        bool isReported = world.Nodes.ToArray().Any(any => any.AdvisesAcceptingLoss)
            || !world.Checker.PossibleMemberships.All(members => members.Voters.SequenceEqual(raft.Membership.Voters));
        return HasFiles && world.Nodes.ToArray().Any(any => any.HasMovedPage)
            ? new("put the missing files back", isReported, PutFilesBack)
            : new("accept the loss", isReported, AcceptLoss);
    }

    private void PutFilesBack()
    {
        foreach (SimulatedNode node in Array.FindAll(world.Nodes.ToArray(), node => node.HasMovedPage)) world.Restart(node, node.PutPageBack);
    }

    private void AcceptLoss()
    {
        if (Values is not null)
        {
            (LossDecision Answer, LossCost Cost)[] previews = [.. world.Nodes.ToArray().Select(node => node.Node?.PreviewLoss([]) ?? default)];
            bool emptiesStore = Array.Exists(previews, preview => preview.Cost.EmptiesStore);
            HasDeclinedEmptyStore = emptiesStore && !HasFiles;
            if (emptiesStore) return;
            if (!HasFiles) Values.GiveUpAfter(previews.Max(preview => preview.Answer.Last.Index));
        }

        world.AcceptLosses();
    }
}
