using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;
using DEngine.Simulation.Scenarios.Steps;

namespace DEngine.Simulation.World.Network;

/// <summary>
/// Applies a scenario's rules to frames by kind and link. A rule drops frames, holds them back or keeps copies, and held frames can be released later.
/// </summary>
internal sealed class FrameRules(EventQueue queue)
{
    private readonly List<(Link Link, RuleStep Step)> _rules = [];
    private readonly List<Held> _held = [];
    private readonly HashSet<RuleStep> _met = new(ReferenceEqualityComparer.Instance);

    public void Add(RuleStep rule) => _rules.AddRange(rule.Links.Select(link => (link, rule)));

    /// <summary>Removes the rules of exactly these links. Frames that they have held back stay held.</summary>
    public void Remove(IReadOnlyList<Link> links) => _rules.RemoveAll(rule => links.Contains(rule.Link));

    public bool HasRuleFor(Link link) => _rules.Exists(rule => rule.Link == link);

    /// <summary>Returns whether the rule has been applied to any frame.</summary>
    public bool WasApplied(RuleStep rule) => _met.Contains(rule);

    public void Clear()
    {
        _rules.Clear();
        _held.Clear();
    }

    /// <summary>
    /// Applies the most recently added rule that matches the frame. Returns true if the rule drops or holds the frame, so that it is not delivered now.
    /// </summary>
    public bool Applies(Link link, long id, SimulatedFrame frame)
    {
        if (_rules.Count == 0) return false;
        MessageKind kind = KindOf(frame.Bytes);
        for (int i = _rules.Count - 1; i >= 0; i--)
        {
            (Link ruled, RuleStep rule) = _rules[i];
            if (ruled != link || (rule.Kind is { } wanted && wanted != kind)) continue;
            _met.Add(rule);
            if (rule.Action != RuleAction.Drop) _held.Add(new Held(link, kind, id, frame));
            return rule.Action != RuleAction.Copy;
        }

        return false;
    }

    /// <summary>Delivers the held frames, in their original or in reverse order.</summary>
    public void Release(ReleaseStep step)
    {
        TimeSpan arrival = queue.Now;
        foreach (Held held in HeldFor(step))
        {
            _held.Remove(held);
            arrival += new TimeSpan(1);
            queue.At(arrival, new SimulationEvent(EventKind.Deliver, held.Link.To, From: held.Link.From, Number: held.Id, Frame: held.Frame));
        }
    }

    /// <summary>The frames that the step would deliver.</summary>
    public List<Held> HeldFor(ReleaseStep step)
    {
        List<Held> wanted = _held.FindAll(held => step.Links.Contains(held.Link) && (step.Kind is null || step.Kind == held.Kind));
        if (step.LastFirst) wanted.Reverse();
        return [.. wanted.Take(step.Count)];
    }

    private static MessageKind KindOf(byte[] frame) => (MessageKind)frame[FrameFormat.HeaderBytes];

    internal sealed record Held(Link Link, MessageKind Kind, long Id, SimulatedFrame Frame);
}
