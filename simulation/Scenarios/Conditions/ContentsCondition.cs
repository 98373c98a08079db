using DEngine.Simulation.Contents;

namespace DEngine.Simulation.Scenarios.Conditions;

/// <summary>How much of something the run has had so far.</summary>
internal sealed record ContentsCondition(string Text, Quantity Quantity, Bound Bound) : Condition(Text)
{
    public override bool Holds(Scene scene) => Bound.Allows(Read(scene));

    public override string Actual(Scene scene) => $"it is {Read(scene)}";

    private long Read(Scene scene) => scene.World.Contents.Finish(scene.World)[Quantity];
}
