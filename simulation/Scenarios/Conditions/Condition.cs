namespace DEngine.Simulation.Scenarios.Conditions;

/// <summary>A condition that a scenario waits for, expects or forbids.</summary>
/// <param name="Text">The condition as it is written in the scenario.</param>
internal abstract record Condition(string Text)
{
    public abstract bool Holds(Scene scene);

    /// <summary>Describes the actual state, for a failure message.</summary>
    public abstract string Actual(Scene scene);
}
