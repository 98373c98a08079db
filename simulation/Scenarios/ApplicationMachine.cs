using DEngine.Simulation.Machines;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios.Language;
using DEngine.Simulation.Scenarios.Steps;

namespace DEngine.Simulation.Scenarios;

/// <summary>Prevents a scenario that was recorded with an application's state machine from running with a different one, which would prove nothing.</summary>
internal static class ApplicationMachine
{
    /// <summary>What <c>own-machine application</c> stands for until <see cref="MachineSimulation.Replay"/> supplies the real one.</summary>
    public static MachineDefinition Missing { get; } = Ledger.Own with
    {
        Create = () => throw new InvalidOperationException("the application's state machine is missing"),
    };

    /// <summary>Reads a scenario that the simulator can run by itself.</summary>
    /// <exception cref="ScenarioSyntaxException">The text is not a valid scenario, or it needs an application's state machine.</exception>
    public static Scenario ReadWithout(string name, string text)
    {
        Scenario scenario = ScenarioParser.Read(name, text);
        if (FindRequiringLine(scenario, text) is not { } line) return scenario;
        throw new ScenarioSyntaxException(
            name,
            line,
            "this scenario needs the state machine of the application that recorded it. Pass its text to MachineSimulation.Replay in that application's tests");
    }

    /// <summary>
    /// Returns the line that requires the application's state machine, or null. Older recordings say only <c>own-machine yes</c>, so their commands are
    /// inspected: the built-in state machine's commands and batches consist of lowercase letters.
    /// </summary>
    private static int? FindRequiringLine(Scenario scenario, string text)
    {
        if (scenario.Plan.Machine == Missing)
            return 1 + Array.FindIndex(text.Split('\n'), line => line.Split('#')[0].Contains("own-machine", StringComparison.Ordinal));
        return scenario.IsRecorded && scenario.Plan.Machine == Ledger.Own
            ? scenario.Statements.Find(HasApplicationCommand)?.Line
            : null;
    }

    private static bool HasApplicationCommand(Statement statement) =>
        statement is DoStatement { Step: OperationStep { Function: ClientFunction.Add, Value: { Length: > 1 } command } }
        && !command.All(char.IsAsciiLetterLower);
}
