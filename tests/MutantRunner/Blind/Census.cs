using System.Text.RegularExpressions;
using DEngine.Mutants.Switching;

namespace DEngine.Mutants.Blind;

/// <summary>
/// Makes every change that the script can make in some files, and lists those that no quick test and no seed notices. It shows an author which tests
/// are lacking, and is no score: it leaves out slow tests, and takes a run of very many more steps for one without end.
/// </summary>
internal static partial class Census
{
    private const string ListPath = "artifacts/census.txt";
    private const int JobsForProgress = 100;

    /// <summary>A seed costs a hundred tests, so its groups are large from the start.</summary>
    private const double ChanceOfSeed = 0.05;

    private static readonly TimeSpan QuickTestMax = TimeSpan.FromSeconds(0.5);

    /// <param name="root">Of the tree.</param>
    /// <param name="only">Ids of changes or beginnings of paths, with commas between them.</param>
    /// <param name="tests">Matches the names of the tests to run, however slow they are; null: all that are quick.</param>
    /// <param name="options">How many seeds follow the tests.</param>
    /// <param name="copyDirectory">Null: a temporary one.</param>
    public static void Run(string root, string only, Regex? tests, TrialOptions options, string? copyDirectory)
    {
        bool runsSlowTests = tests is not null;
        using var engine = new SwitchedEngine(root, copyDirectory, options.Jobs);
        BlindResult[] results = Compile(engine, root, only);
        var search = new GroupSearch(results) { ChanceOfSeed = ChanceOfSeed };
        string[] names = engine.ListTests();

        // An exception on one of the runtime's threads ends the worker, and each start of one costs seconds.
        tests ??= results.Any(change => change.Path.StartsWith("transport/Runtime/", StringComparison.Ordinal)) ? null : WithoutThreads();
        Job[] jobs =
        [
            .. Enumerable.Range(0, names.Length).Where(test => tests?.IsMatch(names[test]) ?? true).Select(test => new Job(0, test)),
            .. Enumerable.Range(1, options.Seeds).Select(seed => new Job(seed)),
        ];
        int done = 0;
        var output = new Lock();
        engine.ForEach(jobs, (job, worker) =>
        {
            JobResult plain = worker.Do(job);
            if (job.Seed > 0 || runsSlowTests || plain.IsFailure || plain.Elapsed < QuickTestMax)
            {
                Job bounded = job with { StepsMax = (plain.Steps * 20) + 1_000_000 };
                search.Try(bounded, job.Seed > 0 ? $"seed {job.Seed}" : names[job.Test], plain with { Trace = 0 }, trial => worker.Do(trial) with { Trace = 0 });
            }

            lock (output)
            {
                if (++done % JobsForProgress == 0) Progress();
            }
        });
        Progress();

        void Progress() => Report(root, results, $"{done} of {jobs.Length} tests and seeds", _ => "");
    }

    /// <summary>Compiles the engine with the changes that are meant, but for equivalent ones. A result's place is the number of its site.</summary>
    public static BlindResult[] Compile(SwitchedEngine engine, string root, string only)
    {
        Dictionary<string, string> equivalent = Reasons.Load(root, "equivalent.txt");
        var draw = new BlindDraw(0, int.MaxValue, only);
        IEnumerable<BlindChange> wanted = BlindChange.Draw(engine.Files, draw.Set).Where(draw.Wants).Where(change => !equivalent.ContainsKey(change.Id));

        // Not by place: changes are tried in groups, and one may hide its neighbour.
        BlindChange[] changes = [.. engine.Compiling(wanted).OrderBy(change => change.Id, StringComparer.Ordinal)];
        if (changes.Length == 0) throw new MutantException($"there is no change {only}");
        engine.Compile([.. changes, .. engine.Files.SelectMany(Probe.Of)]);
        return [.. changes.Select(BlindResult.Of)];
    }

    /// <summary>Writes the list of what is not found so far, each line with its <paramref name="remark"/>, and a line of progress.</summary>
    public static void Report(string root, BlindResult[] results, string progress, Func<BlindResult, string> remark)
    {
        BlindResult[] missed =
            [.. results.Where(result => !result.Outcome.IsFound).OrderBy(result => result.Path, StringComparer.Ordinal).ThenBy(result => result.Line)];
        Directory.CreateDirectory(Path.GetDirectoryName(Path.Combine(root, ListPath))!);
        File.WriteAllLines(Path.Combine(root, ListPath), missed.Select(change => Line(change) + remark(change)));
        Console.WriteLine($"{progress}: {missed.Length} of {results.Length} changes are not noticed, see {ListPath}");
    }

    private static string Line(BlindResult change) => $"{change.Id} {change.Path}:{change.Line} {change.Kind}: {Short(change.Old)}  ==>  {Short(change.New)}";

    private static string Short(string code) => Spaces().Replace(code, " ") is var line && line.Length <= 200 ? line : line[..200] + "...";

    [GeneratedRegex(@"^(?!DEngine\.Runtime\.)")]
    private static partial Regex WithoutThreads();

    [GeneratedRegex(@"\s+")]
    private static partial Regex Spaces();
}
