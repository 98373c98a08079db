using DEngine.Simulation.Contents;

namespace DEngine.Simulation.Scenarios.Conditions;

/// <summary>Tests the current value of one of the run's recorded quantities, which is a count or a maximum so far.</summary>
internal sealed record ContentsCondition(string Text, Quantity Quantity, Bound Bound) : Condition(Text)
{
    public override bool Holds(Scene scene) => Bound.Allows(Read(scene));

    public override string Actual(Scene scene) => $"it is {Read(scene)}";

    private long Read(Scene scene) => scene.World.Contents.Finish(scene.World)[Quantity];
}
