using System.Diagnostics;
using System.Globalization;
using DEngine.Server.Tests.Fuzzing;
using DEngine.Server.Tests.Limits;
using DEngine.Server.Tests.Processes;
using DEngine.Server.Tests.Rounds;
using DEngine.Server.Tests.Storage;
using DEngine.Server.Tests.Torture;

if (args is [BlockedPool.Verb, string part, string directory]) return BlockedPool.Run(part, directory);
if (args is [RefusalTests.ThrowingVerb, string file, _, .. var command]) return await RefusalTests.RunThrowingAsync(file, command);
if (args is [ServiceOnFullDiskTests.Verb, string volume, string level, string cause]) return await ServiceOnFullDiskTests.ServeAsync(volume, level, cause);
if (args is [FuzzCommand.WorkerVerb, string target]) return FuzzCommand.Serve(target);
if (args is ["fuzz", string output, string duration, .. var targets]) return FuzzCommand.Run(output, duration, targets);
if (args is [Application.Verb, string config]) return await Application.ServeAsync(config);
if (args is ["torture", string artifacts, .. var assignments]) return await TortureCommand.RunAsync(artifacts, assignments);

if (args is ["soak", var minutes])
{
    using Soak soak = new();
    try
    {
        await soak.RunAsync(Math.Max(3, int.Parse(minutes, CultureInfo.InvariantCulture)));
        return 0;
    }
    catch (Exception failed)
    {
        Console.WriteLine($"Refused: {failed}");
        return 1;
    }
}

// What `make rounds` runs: the test without the test runner, so that each round is seen when it is over.
RoundsPlan plan = RoundsPlan.FromEnvironment();
string history = plan.HistoryPath ?? "rounds.jsonl";
long start = Stopwatch.GetTimestamp();
long operations = 0;
foreach (StorageMode mode in plan.Modes)
{
    // One file for each mode: the numbers of clients and keys begin anew.
    string path = plan.Modes.Count == 1 ? history : Path.ChangeExtension(history, $"{mode.Name}{Path.GetExtension(history)}");
    await using RoundsRun run = new(plan.Share(mode), Console.WriteLine);
    Judgement judgement = await run.RunAsync(path);
    operations += run.Operations;
    Console.WriteLine($"The history is in {path}");
    if (judgement.IsGood) continue;
    Console.WriteLine($"Refused: {mode.Name}, seed {plan.Seed}: {judgement}");
    return 1;
}

int rounds = plan.Modes.Sum(mode => plan.Share(mode).Rounds);
Console.WriteLine($"{rounds} rounds in {Stopwatch.GetElapsedTime(start).TotalSeconds:0} s, {operations} operations, modes {string.Join(", ", plan.Modes.Select(mode => mode.Name))}, "
    + $"faults {string.Join(", ", plan.Faults).ToLowerInvariant()}: each round and each whole history is linearizable, no acknowledged key is lost at any node, digests are equal");
return 0;
