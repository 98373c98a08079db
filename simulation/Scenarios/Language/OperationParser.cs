using DEngine.Protocol.Messages;
using DEngine.Simulation.Machines;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.Workload;

namespace DEngine.Simulation.Scenarios.Language;

/// <summary>Parses client operations.</summary>
internal sealed class OperationParser(RunPlan plan)
{
    private readonly Dictionary<int, long> _numbers = [];
    private readonly Dictionary<string, (int Client, long Number)> _writers = [];

    /// <summary>The words that name an operation.</summary>
    public static Dictionary<string, (ClientFunction Function, ReadConsistency Consistency)> Verbs { get; } = new()
    {
        ["get"] = (ClientFunction.Read, ReadConsistency.Linearizable),
        ["lease-get"] = (ClientFunction.Read, ReadConsistency.Lease),
        ["eventual-get"] = (ClientFunction.Read, ReadConsistency.Eventual),
        ["scan"] = (ClientFunction.Scan, ReadConsistency.Linearizable),
        ["lease-scan"] = (ClientFunction.Scan, ReadConsistency.Lease),
        ["eventual-scan"] = (ClientFunction.Scan, ReadConsistency.Eventual),
        ["put"] = (ClientFunction.Write, ReadConsistency.Linearizable),
        ["cas"] = (ClientFunction.Cas, ReadConsistency.Linearizable),
        ["append"] = (ClientFunction.Append, ReadConsistency.Linearizable),
        ["add"] = (ClientFunction.Add, ReadConsistency.Linearizable),
        ["delete"] = (ClientFunction.Delete, ReadConsistency.Linearizable),
        ["store"] = (ClientFunction.Write, ReadConsistency.Linearizable),
    };

    /// <summary>Parses one operation, or the series of operations of a <c>works</c> line. Returns null if the line does not begin with a client.</summary>
    public IReadOnlyList<OperationStep>? TryRead(Words words)
    {
        string[] name = words.Peek.Split('#');
        if (!Words.IsClient(name[0])) return null;
        words.Next("a client");
        int client = words.Client(plan, name[0]);
        return words.Skip("works") ? ReadWork(words, client) : [ReadOne(words, client, name)];
    }

    /// <summary>Generates a sequence of operations in the same way as a random run.</summary>
    private List<OperationStep> ReadWork(Words words, int client)
    {
        int count = words.Times();
        words.End();
        var generator = new OperationGenerator(plan, client);
        var operations = new List<OperationStep>();
        for (int i = 0; i < count; i++)
        {
            long number = NextNumber(client);
            operations.Add(generator.GenerateStoreOperation(number) ?? generator.Generate(number));
        }

        return operations;
    }

    private OperationStep ReadOne(Words words, int client, string[] name)
    {
        long number = NextNumber(client);
        if (name.Length > 1 && !long.TryParse(name[1], out number)) throw words.SyntaxError($"'#{name[1]}' is not a valid operation number");
        _numbers[client] = number;
        if (words.Skip("store")) return ReadRoute(words, OperationStep.OfStore(client, number, ReadAction(words)));
        (ClientFunction function, ReadConsistency consistency) = ReadVerb(words);
        string key = words.Next("a key");
        if (function == ClientFunction.Scan && key == "all") key = "";
        if (function == ClientFunction.Add && !WorkloadPlan.IsCounter(key))
            throw words.SyntaxError($"'{key}' is not a counter; counter names begin with '{WorkloadPlan.CounterPrefix}'");
        if (function is ClientFunction.Write or ClientFunction.Cas or ClientFunction.Append or ClientFunction.Delete && WorkloadPlan.IsCounter(key))
            throw words.SyntaxError(
                $"'{key}' is a counter because it begins with '{WorkloadPlan.CounterPrefix}', and only 'add' can change it; use another name");
        string? expected = null;
        if (function == ClientFunction.Cas && !words.Skip("last")) expected = words.Next("the expected value, or 'last',");
        string value = function is ClientFunction.Write or ClientFunction.Cas or ClientFunction.Append ? words.Next("a value") : "";
        if (function == ClientFunction.Add && words.Skip("proposing")) value = ProposalText.ReadCommand(words);
        TimeSpan timeSkip = function == ClientFunction.Add ? ProposalText.ReadSkip(words) : TimeSpan.Zero;
        DeadlineAim aim = function == ClientFunction.Add ? ProposalText.ReadAim(words) : DeadlineAim.None;
        if (words.Skip("length")) value = value.PadRight((int)words.Number("length", 1, 1 << 20), '.');
        if (function is ClientFunction.Write or ClientFunction.Cas or ClientFunction.Append) CheckUnique(words, value, (client, number));
        var step = new OperationStep(client, number, function, key)
        {
            Value = value,
            TimeSkip = timeSkip,
            Aim = aim,
            Expected = expected,
            Consistency = consistency,
        };
        return ReadRoute(words, step);
    }

    private static StoreAction ReadAction(Words words)
    {
        string word = words.Next("a store action");
        StoreAction[] actions = Enum.GetValues<StoreAction>()[1..];
        return Array.Find(actions, action => StepWriter.Write(action) == word) is not StoreAction.None and var found
            ? found
            : throw words.SyntaxError($"'{word}' is not a store action; expected one of {string.Join(", ", actions.Select(StepWriter.Write))}");
    }

    private OperationStep ReadRoute(Words words, OperationStep step)
    {
        bool fromFollower = words.Skip("from");
        if (fromFollower) words.Expect("follower");
        bool throughNode = words.Skip("through");
        if (throughNode) words.Expect("node");
        int? via = words.Skip("via") ? words.Node(plan) : null;
        TimeSpan? timeout = words.Peek == "for" ? words.For() : null;
        words.End();
        return step with { FromFollower = fromFollower, ThroughNode = throughNode, Via = via, Timeout = timeout };
    }

    /// <summary>
    /// Rejects a value that another write also uses. The checkers detect a write that is applied twice by its value, so they would mistake two writes of the
    /// same value for that (XO).
    /// </summary>
    private void CheckUnique(Words words, string value, (int Client, long Number) writer)
    {
        if (!_writers.TryAdd(value, writer) && _writers[value] != writer)
            throw words.SyntaxError(
                $"'{value.TrimEnd('.')}' is written a second time; give each write a value of its own, or use 'c{writer.Client} works x10'");
    }

    private static (ClientFunction Function, ReadConsistency Consistency) ReadVerb(Words words)
    {
        string verb = words.Next("a client operation");
        return Verbs.TryGetValue(verb, out (ClientFunction, ReadConsistency) known)
            ? known
            : throw words.SyntaxError($"'{verb}' is not a client operation; expected {string.Join(", ", Verbs.Keys)} or works");
    }

    private long NextNumber(int client) => _numbers[client] = _numbers.GetValueOrDefault(client) + 1;
}
