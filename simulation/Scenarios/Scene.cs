using DEngine.Simulation.World;

namespace DEngine.Simulation.Scenarios;

/// <summary>The state that conditions are evaluated against.</summary>
/// <param name="World">The world in its current state.</param>
/// <param name="Tally">The counts that have been collected so far.</param>
internal sealed record Scene(SimulatedWorld World, ScenarioTally Tally);
