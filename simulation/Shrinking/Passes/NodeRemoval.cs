using DEngine.Core.Log;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios;
using DEngine.Simulation.Scenarios.Steps;

namespace DEngine.Simulation.Shrinking.Passes;

/// <summary>Creates a variant of a run with fewer nodes.</summary>
internal sealed class NodeRemoval
{
    private readonly int _before;
    private readonly int[] _kept;

    private NodeRemoval(int before, int[] kept)
    {
        _before = before;
        _kept = kept;
    }

    /// <summary>Keeps only the given nodes, renumbers them, and keeps the decisions that concern them.</summary>
    public static Candidate Keep(Candidate candidate, int[] kept)
    {
        RunPlan before = candidate.Plan;
        var removal = new NodeRemoval(before.NodeCount, kept);
        RunPlan plan = before with
        {
            NodeCount = kept.Length,
            Spares = Math.Min(kept.Count(node => node >= before.NodeCount - before.Spares), kept.Length - 1),
            OldNodes = kept.Count(node => node < before.OldNodes),
            FinalState = [.. kept.Select(node => before.FinalState[node])],
            Faults = before.Faults with { RottingNode = 0 },
        };
        return new Candidate(
            plan,
            [.. candidate.Presets.Select(removal.Keep).OfType<Preset>()],
            [.. candidate.Decisions.Select(removal.Keep).OfType<Decision>()]);
    }

    private Preset? Keep(Preset preset)
    {
        if (NewPositionOf(preset.Node) is not { } node) return null;
        int? vote = preset.HardState.VotedFor.IsNone ? null : NewPositionOf((int)preset.HardState.VotedFor.Value - 1);
        NodeId votedFor = vote is { } position ? new NodeId((uint)position + 1) : NodeId.None;
        return new Preset(node, preset.Terms, new HardState(preset.HardState.Term, votedFor));
    }

    private Decision? Keep(Decision decision)
    {
        if (decision.NewLeaderCrash is { } waiting)
            return NewPositionOf(waiting.Node) is { } leader ? decision with { NewLeaderCrash = waiting with { Node = leader } } : null;
        if (decision.Framed is { } framed)
        {
            FrameName name = framed.Frame;
            return NewPositionOf(name.From) is { } from && NewPositionOf(name.To) is { } to
                ? new Decision { Framed = (name with { From = from, To = to }, framed.Fate) }
                : null;
        }

        TimedStep timed = decision.Timed!.Value;
        return Keep(timed.Step) is { } step ? decision with { Timed = timed with { Step = step } } : null;
    }

    private Step? Keep(Step step)
    {
        switch (step)
        {
            case TransferStep { Target: >= 0 } transfer:
                return NewPositionOf(transfer.Node) is { } leader && NewPositionOf(transfer.Target) is { } target ? new TransferStep(leader, target) : null;
            case MembershipStep members:
                List<MemberChange> changes =
                    [.. members.Changes.Where(c => NewPositionOf(c.Node) is not null).Select(c => c with { Node = NewPositionOf(c.Node)!.Value })];
                return NewPositionOf(members.Node) is { } whom && changes.Count > 0 ? new MembershipStep(whom, changes) : null;
            case AdminRequestStep adminRequest:
                return NewPositionOf(adminRequest.Node) is { } given && adminRequest.Changes.All(c => NewPositionOf(c.Node) is not null)
                    ? adminRequest with { Node = given, Changes = [.. adminRequest.Changes.Select(c => c with { Node = NewPositionOf(c.Node)!.Value })] }
                    : null;
            case MisplaceStep misplace:
                return NewPositionOf(misplace.Node) is { } place && NewPositionOf(misplace.From) is { } source
                    ? misplace with { Node = place, From = source }
                    : null;
            case SwapStep swap:
                return NewPositionOf(swap.Node) is { } one && NewPositionOf(swap.Other) is { } other ? swap with { Node = one, Other = other } : null;
            case NodeStep ofNode:
                return NewPositionOf(ofNode.Node) is { } node ? ofNode with { Node = node } : null;
            case OperationStep { Via: { } via } operation:
                return NewPositionOf(via) is { } asked ? operation with { Via = asked } : null;
            case CutStep cut:
                return RemainingLinks(cut.Links) is { Count: > 0 } severed ? cut with { Links = severed } : null;
            case RuleStep rule:
                return RemainingLinks(rule.Links) is { Count: > 0 } ruled ? rule with { Links = ruled } : null;
            case PassStep pass:
                return RemainingLinks(pass.Links) is { Count: > 0 } freed ? pass with { Links = freed } : null;
            case ClogStep clog:
                return RemainingLinks(clog.Links) is { Count: > 0 } held ? clog with { Links = held } : null;
            default:
                return step;
        }
    }

    /// <summary>Returns the new position of a node or client, or null if the node was removed.</summary>
    private int? NewPositionOf(int position)
    {
        if (position >= _before) return position - _before + _kept.Length;
        int at = Array.IndexOf(_kept, position);
        return at < 0 ? null : at;
    }

    private List<Link> RemainingLinks(IReadOnlyList<Link> links)
    {
        var rest = new List<Link>();
        foreach (Link link in links)
        {
            if (NewPositionOf(link.From) is { } from && NewPositionOf(link.To) is { } to) rest.Add(new Link(from, to));
        }

        return rest;
    }
}
