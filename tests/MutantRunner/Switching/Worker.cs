using System.CommandLine;
using System.Diagnostics;
using System.Reflection;
using System.Runtime.Loader;
using System.Text.Json;

namespace DEngine.Mutants.Switching;

/// <summary>
/// The process in which the switched engine runs, apart from the runner because a change may overflow the stack or never return. It reads a
/// <see cref="Job"/> from each line and answers with a <see cref="JobResult"/>; an empty line asks for the names of the tests.
/// </summary>
internal static class Worker
{
    public const string CommandName = "worker";

    public static Command CreateCommand()
    {
        var directories = new Argument<string[]>("directories") { Description = "Where assemblies are looked for, in this order." };
        var command = new Command(CommandName) { directories };
        command.Hidden = true;
        command.SetAction(parsed => Serve(parsed.GetRequiredValue(directories)));
        return command;
    }

    private static void Serve(string[] directories)
    {
        AssemblyLoadContext.Default.Resolving += (context, name) =>
            directories.Select(directory => Path.Combine(directory, $"{name.Name}.dll")).FirstOrDefault(File.Exists) is { } path
                ? context.LoadFromAssemblyPath(path)
                : null;

        // What tests print is no answer.
        TextWriter answers = Console.Out;
        Console.SetOut(TextWriter.Null);
        var suite = new Lazy<Suite>();
        MethodInfo simulate = Type.GetType("DEngine.Simulation.Runs.Simulator, DEngine.Simulation", throwOnError: true)!.GetMethod("Run", [typeof(ulong)])!;
        while (Console.ReadLine() is { } line)
        {
            answers.WriteLine(line.Length == 0
                ? JsonSerializer.Serialize(suite.Value.Names)
                : JsonSerializer.Serialize(Do(JsonSerializer.Deserialize<Job>(line)!, simulate, suite)));
        }
    }

    private static JobResult Do(Job job, MethodInfo simulate, Lazy<Suite> suite)
    {
        Switches.Begin([], long.MaxValue);
        Suite? tests = job.Seed == 0 ? suite.Value : null;
        Switches.Begin(job.On, job.StepsMax);
        long started = Stopwatch.GetTimestamp();
        JobResult result;
        using (new Timer(_ => Switches.IsOverdue = true, null, job.Limit, Timeout.InfiniteTimeSpan))
            result = tests is null ? RunSeed(simulate, job.Seed) : new JobResult(tests.Run(job.Test));
        if (Switches.IsOverdue) return new JobResult(WorkerProcess.Hangs);
        if (job.On.Length > 0) return result;
        return result with { Elapsed = Stopwatch.GetElapsedTime(started), Steps = Switches.Steps, Reached = Switches.Reached(), Acted = Switches.Acted() };
    }

    private static JobResult RunSeed(MethodInfo simulate, long seed)
    {
        try
        {
            dynamic run = simulate.Invoke(null, [(ulong)seed])!;
            return new JobResult(run.IsFailure ? (string)run.Reason : "", (ulong)run.TraceHash);
        }
        catch (TargetInvocationException escaped)
        {
            return new JobResult($"CRASH {escaped.InnerException?.Message}");
        }
    }
}
