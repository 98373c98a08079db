using DEngine.Core.Log;
using DEngine.Simulation.Machines;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios.Steps;

namespace DEngine.Simulation.Scenarios;

/// <summary>A parsed scenario: a simulated world, and an ordered list of actions and expectations.</summary>
internal sealed class Scenario
{
    /// <summary>The scenario's name in messages, normally its file name.</summary>
    public required string Name { get; init; }

    public required RunPlan Plan { get; set; }

    /// <summary>The data that nodes have before their first startup.</summary>
    public List<Preset> Presets { get; } = [];

    /// <summary>The positions of the nodes that do not start automatically.</summary>
    public HashSet<int> DownAtFirst { get; } = [];

    /// <summary>The frames that are not delivered normally, and the crashes that are triggered by a new leader.</summary>
    public RunScript Script { get; } = new();

    /// <summary>The statements, in execution order.</summary>
    public List<Statement> Statements { get; } = [];

    /// <summary>The expected result, such as <c>violation LIN</c>, or null if the run is expected to pass.</summary>
    public string? ExpectedResult { get; set; }

    /// <summary>Whether the simulator wrote the text, in which case any line may have no effect.</summary>
    public bool IsRecorded { get; set; }

    /// <summary>The lines that begin with <c>maybe</c>, which are allowed to have no effect.</summary>
    public HashSet<int> OptionalLines { get; } = [];

    /// <summary>The lines that define the frame fates in <see cref="Script"/>.</summary>
    public List<(int Line, FrameName Frame, FrameFate Fate)> FateLines { get; } = [];

    /// <summary>The lines that define the crashes of new leaders in <see cref="Script"/>.</summary>
    public List<(int Line, CrashNewLeaderStep Crash)> CrashLines { get; } = [];

    public void AddFate(int line, FrameName frame, FrameFate fate)
    {
        Script.Fates[frame] = fate;
        FateLines.Add((line, frame, fate));
    }

    public void AddCrash(int line, CrashNewLeaderStep crash)
    {
        Script.NewLeaders.Add(crash);
        CrashLines.Add((line, crash));
    }

    /// <summary>Sets the scenario's custom state machine. The text may say that there is one without identifying it.</summary>
    public Scenario With(MachineDefinition? own)
    {
        Plan = Plan with { Machine = own };
        return this;
    }
}

/// <summary>The data that one node has before its first startup.</summary>
/// <param name="Node">The node's position.</param>
/// <param name="Terms">The terms of the node's log entries, starting at index 1.</param>
/// <param name="HardState">Term and vote.</param>
internal sealed record Preset(int Node, IReadOnlyList<long> Terms, HardState HardState);
