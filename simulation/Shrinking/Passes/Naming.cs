using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios.Steps;

namespace DEngine.Simulation.Shrinking.Passes;

/// <summary>
/// Simplifies the names in a shrunk run. It numbers clients, operations and values consecutively, and names the node that each operation goes to.
/// </summary>
internal sealed class Naming(Attempts attempts)
{
    private Candidate Best => attempts.Best;

    public void Run()
    {
        if (!Best.Decisions.Any(d => d.IsOperation)) return;
        if (!attempts.TryCheaperUnderAnySeed(RenameValues(RenumberOperations(RenumberClients(Best)))))
        {
            attempts.TryCheaperUnderAnySeed(RenumberClients(Best));
            attempts.TryCheaperUnderAnySeed(RenumberOperations(Best));
            attempts.TryCheaper(RenameValues(Best));
        }

        NameNodes();
    }

    private static Candidate RenumberClients(Candidate candidate)
    {
        int nodes = candidate.Plan.NodeCount;
        List<int> clients = [.. candidate.Decisions.SelectMany(ClientsOf).Distinct().Order()];
        Candidate named = candidate.Map(d => d is { Timed: { Step: ClientStep step } timed }
            ? d with { Timed = timed with { Step = step with { Client = clients.IndexOf(step.Client) } } }
            : d);
        named = named.Map(d => d.Framed is { } framed
            ? new Decision { Framed = (framed.Frame with { From = Moved(framed.Frame.From), To = Moved(framed.Frame.To) }, framed.Fate) }
            : d);
        return named with { Plan = named.Plan with { Workload = named.Plan.Workload with { ClientCount = Math.Max(1, clients.Count) } } };

        int Moved(int position) => position < nodes ? position : nodes + clients.IndexOf(position - nodes);
        IEnumerable<int> ClientsOf(Decision decision)
        {
            if (decision.Timed is { Step: ClientStep step }) yield return step.Client;
            if (decision.Framed is not { } framed) yield break;
            if (framed.Frame.From >= nodes) yield return framed.Frame.From - nodes;
            if (framed.Frame.To >= nodes) yield return framed.Frame.To - nodes;
        }
    }

    private static Candidate RenumberOperations(Candidate candidate)
    {
        var numbers = new Dictionary<int, long>();
        return MapOperations(candidate, operation => operation with { Number = numbers[operation.Client] = numbers.GetValueOrDefault(operation.Client) + 1 });
    }

    /// <summary>Renames values to consecutive numbers from 1. Each value is written only once in a run. An appended value keeps its terminator.</summary>
    private static Candidate RenameValues(Candidate candidate)
    {
        var names = new Dictionary<string, string>();
        return MapOperations(candidate, operation => operation with
        {
            Value = operation.Function == ClientFunction.Add ? operation.Value : Named(operation.Value),
            Expected = operation.Expected is { } expected ? Named(expected) : null,
        });

        string Named(string value)
        {
            if (value.Length == 0) return value;
            if (names.TryGetValue(value, out string? name)) return name;
            name = $"{names.Count + 1}{(value.EndsWith(';') ? ";" : "")}";
            if (value.EndsWith('.')) name = name.PadRight(value.Length, '.');
            names.Add(value, name);
            return name;
        }
    }

    /// <summary>Pins each operation to a node. Otherwise the node is chosen at random, and the scenario does not show it.</summary>
    private void NameNodes()
    {
        for (int i = 0; i < Best.Decisions.Count && !attempts.IsTimeUp; i++)
        {
            if (Best.Decisions[i] is not { Timed: { Step: OperationStep { Via: null, FromFollower: false } operation } timed } decision) continue;
            for (int node = 0; node < Best.Plan.NodeCount && Best.Plan.NodeCount > 1; node++)
            {
                if (attempts.Try(Best.Replace(decision, decision with { Timed = timed with { Step = operation with { Via = node } } }))) break;
            }
        }
    }

    private static Candidate MapOperations(Candidate candidate, Func<OperationStep, OperationStep> change) => candidate.Map(d =>
        d is { Timed: { Step: OperationStep operation } timed } ? d with { Timed = timed with { Step = change(operation) } } : d);
}
