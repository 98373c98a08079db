using System.CommandLine;
using System.Globalization;
using System.Reflection;
using System.Runtime.Loader;

namespace DEngine.Mutants.Switching;

/// <summary>
/// The process in which the switched engine runs. It is separate from the runner because a mutant may overflow the stack or never return. Each
/// input line has a switch number and a seed. The response is a line with the reason for the failure, or an empty line.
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
        MethodInfo simulate = Type.GetType("DEngine.Simulation.Runs.Simulator, DEngine.Simulation", throwOnError: true)!.GetMethod("Run", [typeof(ulong)])!;
        while (Console.ReadLine()?.Split(' ') is [var number, var seed])
        {
            Switches.On = int.Parse(number, CultureInfo.InvariantCulture);
            Console.WriteLine(Run(simulate, ulong.Parse(seed, CultureInfo.InvariantCulture)).ReplaceLineEndings(" "));
        }
    }

    private static string Run(MethodInfo simulate, ulong seed)
    {
        try
        {
            dynamic run = simulate.Invoke(null, [seed])!;
            return run.IsFailure ? (string)run.Reason : "";
        }
        catch (TargetInvocationException escaped)
        {
            return $"CRASH {escaped.InnerException?.Message}";
        }
    }
}
