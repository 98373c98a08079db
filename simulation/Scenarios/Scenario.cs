using DEngine.Core.Log;
using DEngine.Simulation.Machines;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios.Steps;

namespace DEngine.Simulation.Scenarios;

/// <summary>A scenario as read from its text: a world, and what is done to it and expected of it, in order.</summary>
internal sealed class Scenario
{
    /// <summary>What the text is called in messages: the file's name.</summary>
    public required string Name { get; init; }

    public required RunPlan Plan { get; set; }

    /// <summary>What nodes hold before they first start.</summary>
    public List<Preset> Presets { get; } = [];

    /// <summary>Nodes that do not start by themselves, by position.</summary>
    public HashSet<int> DownAtFirst { get; } = [];

    /// <summary>Frames that do not simply arrive, and what waits for a new leader.</summary>
    public RunScript Script { get; } = new();

    /// <summary>What happens, in order.</summary>
    public List<Statement> Statements { get; } = [];

    /// <summary>The verdict that is right, such as <c>violation LIN</c>; null: passed.</summary>
    public string? ExpectedVerdict { get; set; }

    /// <summary>The simulator wrote the text, so any line may be without effect.</summary>
    public bool IsRecorded { get; set; }

    /// <summary>The lines that begin with <c>maybe</c>: they may be without effect.</summary>
    public HashSet<int> OptionalLines { get; } = [];

    /// <summary>Where the fates of <see cref="Script"/> are written.</summary>
    public List<(int Line, FrameName Frame, FrameFate Fate)> FateLines { get; } = [];

    /// <summary>Where the crashes of new leaders in <see cref="Script"/> are written.</summary>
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

    /// <summary>A text says that there is an own state machine, but not which.</summary>
    public Scenario With(OwnMachine? own)
    {
        Plan = Plan with { Machine = own };
        return this;
    }
}

/// <summary>What one node holds before it first starts.</summary>
/// <param name="Node">By position.</param>
/// <param name="Terms">Of its entries, by index from 1.</param>
/// <param name="HardState">Term and vote.</param>
internal sealed record Preset(int Node, IReadOnlyList<long> Terms, HardState HardState);
