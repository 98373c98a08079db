namespace DEngine.Simulation.Scenarios.Steps;

/// <summary>What a rule does to every frame on its links.</summary>
internal enum RuleAction : byte
{
    /// <summary>The frame is dropped.</summary>
    Drop,

    /// <summary>The frame is held back until it is released.</summary>
    Hold,

    /// <summary>The frame is delivered, and a copy is held back until it is released.</summary>
    Copy,
}

/// <summary>Adds a rule that applies to every frame on the given links from now on.</summary>
/// <param name="Links">The links that the rule applies to.</param>
/// <param name="Kind">The kind of frames that the rule applies to, or null for all kinds.</param>
/// <param name="Action">What happens to the matching frames.</param>
internal sealed record RuleStep(IReadOnlyList<Link> Links, Protocol.Wire.MessageKind? Kind, RuleAction Action) : Step;

/// <summary>Removes the rules for the given links.</summary>
internal sealed record PassStep(IReadOnlyList<Link> Links) : Step;

/// <summary>Delivers the frames that are held back on the given links now, one tick apart.</summary>
/// <param name="Links">The links whose frames are released.</param>
/// <param name="Kind">The kind of frames to release, or null for all kinds.</param>
/// <param name="Count">The maximum number of frames to release.</param>
/// <param name="LastFirst">Whether the frames are delivered in reverse order.</param>
internal sealed record ReleaseStep(IReadOnlyList<Link> Links, Protocol.Wire.MessageKind? Kind, int Count, bool LastFirst) : Step;

/// <summary>Delivers copies of old frames to the node now, in their original order and one tick apart.</summary>
/// <param name="Node">The receiver.</param>
/// <param name="Back">How many frames back the first one was sent.</param>
/// <param name="Count">The number of frames to deliver.</param>
/// <param name="Kind">The kind of frames to deliver, or null for all kinds. If it is set, <paramref name="Back"/> counts only frames of this kind.</param>
internal sealed record EchoStep(int Node, int Back, int Count, Protocol.Wire.MessageKind? Kind = null) : NodeStep(Node);
