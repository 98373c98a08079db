namespace DEngine.Simulation.Scenarios.Steps;

/// <summary>The node's monotonic clock jumps ahead.</summary>
internal sealed record ClockJumpStep(int Node, TimeSpan By) : NodeStep(Node);

/// <summary>The node's clock runs at a different rate for a while. A rate of 0 stops the clock.</summary>
internal sealed record ClockRateStep(int Node, double Rate, TimeSpan Duration) : NodeStep(Node);
