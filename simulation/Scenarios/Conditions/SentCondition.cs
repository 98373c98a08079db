using System.Globalization;
using DEngine.Protocol.Wire;
using DEngine.Simulation.Scenarios.Steps;

namespace DEngine.Simulation.Scenarios.Conditions;

/// <summary>Tests how many frames of a kind have been sent on some links, including frames that were lost.</summary>
internal sealed record SentCondition(string Text, IReadOnlyList<Link> Links, MessageKind Kind, Bound Bound) : Condition(Text)
{
    public override bool Holds(Scene scene) => Bound.Allows(Count(scene));

    public override string Actual(Scene scene) => $"it is {Count(scene).ToString(CultureInfo.InvariantCulture)}";

    private long Count(Scene scene) => Links.Sum(link => scene.Tally.SentOn(link, Kind));
}

/// <summary>Tests how many leaders have been elected.</summary>
internal sealed record LeadersCondition(string Text, Bound Bound) : Condition(Text)
{
    public override bool Holds(Scene scene) => Bound.Allows(scene.Tally.NewLeaders);

    public override string Actual(Scene scene) => $"it is {scene.Tally.NewLeaders.ToString(CultureInfo.InvariantCulture)}";
}
