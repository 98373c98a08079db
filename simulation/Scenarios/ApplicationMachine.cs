using DEngine.Simulation.Machines;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios.Language;
using DEngine.Simulation.Scenarios.Steps;

namespace DEngine.Simulation.Scenarios;

/// <summary>A scenario of an application's state machine proves nothing with another one in its place.</summary>
internal static class ApplicationMachine
{
    /// <summary>What <c>own-machine application</c> stands for until <see cref="MachineSimulation.Replay"/> supplies the real one.</summary>
    public static OwnMachine Missing { get; } = Ledger.Own with { Create = () => throw new InvalidOperationException("the application's state machine is missing") };

    /// <summary>Reads a scenario that the simulator can run by itself.</summary>
    /// <exception cref="ScenarioSyntaxException">It is none, or it needs an application's state machine.</exception>
    public static Scenario ReadWithout(string name, string text)
    {
        Scenario scenario = ScenarioParser.Read(name, text);
        if (LineThatNeedsIt(scenario, text) is not { } line) return scenario;
        throw new ScenarioSyntaxException(
            name,
            line,
            "this scenario needs the state machine of the application that recorded it. Pass its text to MachineSimulation.Replay in that application's tests");
    }

    /// <summary>Older recordings say <c>own-machine yes</c>. Their commands tell: those drawn for the built-in machine are one letter.</summary>
    private static int? LineThatNeedsIt(Scenario scenario, string text)
    {
        if (scenario.Plan.Machine == Missing)
            return 1 + Array.FindIndex(text.Split('\n'), line => line.Split('#')[0].Contains("own-machine", StringComparison.Ordinal));
        return scenario.IsRecorded && scenario.Plan.Machine == Ledger.Own
            ? scenario.Statements.Find(statement => statement is DoStatement { Step: OperationStep { Function: ClientFunction.Add, Value.Length: > 1 } })?.Line
            : null;
    }
}
