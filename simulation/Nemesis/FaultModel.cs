using DEngine.Core.Members;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Disks;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Nemesis;

/// <summary>
/// The faults from which a cluster must recover (docs/internals/fault-model.md). It goes by what was injected, never by what a node reports.
/// Unless the plan exceeds the model, a fault is skipped if its worst outcome would.
/// </summary>
internal sealed class FaultModel(SimulatedWorld world, RunPlan plan)
{
    private readonly HashSet<SimulatedNode> _diverging = [];

    private SimulatedNode[] Nodes => world.Nodes.ToArray();

    /// <summary>While a durable state machine is halted, no node can send a snapshot. Only the voters that are up to date can then end the halt.</summary>
    private bool MayHaltFiles => plan.Application.HasDurableMachine && plan.Machine!.MayFail;

    public void OnDiverging(SimulatedNode node) => _diverging.Add(node);

    public bool Permits(Step step) => plan.ExceedsFaultModel || step switch
    {
        PartLossStep { MayPreventStartup: false } loss => MayHarm(mayBeLost: false, loss.Node),
        BitRotStep or BadSectorStep or DamageStep or NamedDamageStep or MisdirectStep or PartLossStep or TransferCorruptionStep or WrongEffectStep =>
            MayHarm(mayBeLost: true, ((NodeStep)step).Node),
        WipeStep when !world.Checker.IsFormed => true,
        WipeStep or RollbackStep or MisplaceStep or ForeignDirectoryStep or RestoreStep => MayHarm(mayBeLost: true, ((NodeStep)step).Node),
        SwapStep swap => MayHarm(mayBeLost: true, swap.Node, swap.Other),
        MembershipStep change => MayChange(change.Changes),
        AdminRequestStep { Verb: AdminRequestVerb.Change } request => MayChange(request.Changes),
        _ => true,
    };

    public bool PermitsFileFault(SimulatedNode node) => plan.ExceedsFaultModel || world.IsQuorumOfAll(other => other != node && HasIntactState(other));

    /// <summary>A leader that can still send, but cannot continue, may give a witness entries that no other voter will ever store.</summary>
    public bool PermitsPermanentFault(SimulatedNode node, FinalState fault) => plan.ExceedsFaultModel
        || (FindBreach([node], [node]) is null && !(plan.Witnesses > 0 && node.IsLeader && (fault is FinalState.Deaf or FinalState.DiskHangs)));

    /// <summary>Describes how the faults so far exceed the model, or returns null if they do not.</summary>
    public string? FindBreach() => FindBreach([], []);

    /// <param name="harmed">More nodes to treat as having lost some of their data.</param>
    /// <param name="lost">More nodes to treat as gone.</param>
    private string? FindBreach(SimulatedNode[] harmed, SimulatedNode[] lost)
    {
        SimulatedNode[] left = Array.FindAll(Nodes, node => !lost.Contains(node) && IsUsable(node));
        if (world.Checker.CommittedMembership is not { } members)
            return harmed.Length > 0 || Nodes.Any(node => node.IsCorrupted) ? "a disk was corrupted before the cluster was formed" : null;
        if (!world.IsQuorumOfAll(left.Contains)) return "too few nodes can start to form a quorum";

        SimulatedNode[] copies = [.. left.Except(harmed).Where(node => !node.IsWitness && members.IsMember(node.Id) && world.IsIntact(node.Id, members))];
        SimulatedNode[] voters = Array.FindAll(copies, node => members.IsVoter(node.Id));
        bool areAllLeft = members.Voters.ToArray().All(voter => left.Any(node => node.Id == voter) && world.IsIntact(voter, members));
        if (!areAllLeft && !voters.Any(node => node.Durable.LastIndex > 0 && !node.MayHaveLostMore)) return "no voter has an intact log";

        // A node that is about to fail may still have entries on their way to a witness.
        if (plan.Witnesses > 0 && !voters.Any(voter => Nodes.Where(node => node.IsWitness).Concat(harmed).All(node => HoldsLogOf(voter, node))))
            return "no voter stores the last entries that a witness has seen";

        bool IsCurrent(SimulatedNode node) => node.Durable.Holds(world.States.Last);
        bool mayLackValues = Nodes.Any(node => node.HasCorruptedPage) || (harmed.Length > 0 && plan.Pages.PageBytes > 0);
        if (mayLackValues && !voters.Any(node => IsCurrent(node) && !node.HasLostValue))
            return "no up-to-date voter has an intact copy of the values";
        if (!plan.Application.HasDurableMachine) return null;
        if (!copies.Any(node => IsCurrent(node) && HasIntactState(node))) return "no up-to-date member has intact files for a durable state machine";
        return MayHaltFiles && (harmed.Length > 0 || !areAllLeft) ? "a voter has lost data while the code of a durable state machine fails" : null;
    }

    private bool MayHarm(bool mayBeLost, params int[] positions)
    {
        SimulatedNode[] harmed = [.. positions.Select(position => world.Nodes[position]).Where(node => node.HasOwnDirectory)];
        if (harmed.Length == 0) return true;
        if (FindBreach(harmed, mayBeLost ? harmed : []) is not null || world.AdminRequests.IsAnyPending) return false;

        // A single intact copy could fall behind later. In a quorum of intact copies, one is always up to date.
        if (plan.Pages.PageBytes > 0 && !world.IsQuorumOfAll(node => !harmed.Contains(node) && HasIntactState(node))) return false;

        // A later power loss under MemFirst can leave a witness ahead of the remaining voters.
        if (mayBeLost && plan is { Disk.Flush: not null, Witnesses: > 0 } && !world.IsQuorumOfAll(node => !harmed.Contains(node) && !node.IsWitness))
            return false;

        // The leader may promote a learner before it finds out.
        Membership members = world.Members;
        return harmed.All(node => members.IsVoter(node.Id) || !members.IsMember(node.Id))
            || Nodes.Except(harmed).Count(node => members.IsVoter(node.Id) && IsSound(node)) >= Membership.MajorityOf(members.Voters.Length + 1);
    }

    private bool MayChange(IReadOnlyList<MemberChange> changes)
    {
        bool WillVote(SimulatedNode node) => changes.Any(change => change.Node == node.Position)
            ? changes.Contains(new MemberChange(node.Position, MembershipTarget.Voter))
            : world.Members.IsVoter(node.Id);
        SimulatedNode[] voters = Array.FindAll(Nodes, WillVote);

        // A power loss under MemFirst can leave a witness ahead of every other voter. The others must then be able to elect a leader without it.
        if (plan.Disk.Flush is not null && voters.Count(node => !node.IsWitness) < Membership.MajorityOf(voters.Length)) return false;
        return !MayHaltFiles && voters.Count(IsSound) >= Membership.MajorityOf(voters.Length);
    }

    private bool IsSound(SimulatedNode node) => world.IsIntact(node.Id, world.Members) && HasIntactState(node) && IsUsable(node);

    private bool IsUsable(SimulatedNode node) => node is { HasOwnDirectory: true, IsBroken: false, FinalState: FinalState.Whole, Faults.Misdirected: null }
        && !_diverging.Contains(node) && !(node.IsCorrupted && node.TryStart().Finding == DiskFinding.Unusable);

    /// <summary>
    /// A witness has no copy of a durable state machine. Corruption can make a node fall back to a checkpoint that the state machine's files no longer match.
    /// </summary>
    private static bool HasIntactState(SimulatedNode node) => !node.HasCorruptedPage
        && (node.Durability is null || node is { IsWitness: false, IsCorrupted: false, Durability.Disk: { Faulted.Count: 0, HasFailedSync: false } });

    /// <summary>Until the faults have ended, the voter can lose what is not on its disk.</summary>
    private bool HoldsLogOf(SimulatedNode voter, SimulatedNode node) => (world.IsSettled ? LastOf(voter) : voter.Durable.LastAcknowledgedEntry) >= LastOf(node);

    private static LogPosition LastOf(SimulatedNode node) => node.Node?.Raft.Log.Last ?? node.Durable.LastAcknowledgedEntry;
}
