namespace DEngine.Mutants;

/// <summary>Injects one mutant into a copy of the built simulator and sweeps seeds, or into a copy of built tests and runs the named tests.</summary>
/// <param name="copy">A working copy in which everything that the mutants need has been built.</param>
/// <param name="compiler">The compiler for that copy.</param>
/// <param name="options">What a mutant may cost.</param>
internal sealed class SingleRun(WorkingCopy copy, MutantCompiler compiler, RunOptions options)
{
    private const string Simulator = "dengine-sim.dll";

    /// <summary>Runs tests without a mutant, because an existing failure would otherwise be attributed to the mutant.</summary>
    public Outcome TestUnchanged(MutantTest test) => RunTest(copy.OutputOf(test.Project), test);

    /// <param name="mutant">A mutant whose original lines are in the tree.</param>
    /// <exception cref="MutantException">The failing seed also fails without the mutant.</exception>
    public Outcome Run(Mutant mutant)
    {
        string directory = Path.Combine(copy.MutantsDirectory, mutant.Id);
        string program = Path.Combine(directory, "program");
        string unchanged = copy.OutputOf(mutant.Test?.Project ?? WorkingCopy.SimulatorProject);
        CopyProgram(unchanged, program);
        try
        {
            (IReadOnlyList<string> assemblies, string error) = compiler.Compile(MutantBank.Mutate(mutant, copy.Root), directory);
            if (error.Length > 0) return Outcome.Stale(error);
            string[] used = [.. assemblies.Where(assembly => File.Exists(Path.Combine(program, Path.GetFileName(assembly))))];
            if (used.Length == 0) return Outcome.Stale("it changes nothing that its seeds or its test run; give it a line \"test:\" with a project that does");
            foreach (string assembly in used) File.Copy(assembly, Path.Combine(program, Path.GetFileName(assembly)), overwrite: true);
            if (mutant.Test is { } test) return RunTest(program, test);
            Outcome outcome = Sweep(program, 1, options.Seeds);

            // Retry, because the operating system may have killed the process.
            if (outcome is { Checker: "CRASH", Seed: 1 }) outcome = Sweep(program, 1, options.Seeds);
            if (!outcome.IsFound) return outcome;
            Sweep(unchanged, outcome.Seed, outcome.Seed).RequirePass($"seed {outcome.Seed}");
            if (options.ScenarioDirectory is { } scenarios) Shrink(program, mutant, outcome.Seed, scenarios);
            return outcome;
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }
    }

    private void Shrink(string program, Mutant mutant, long seed, string directory)
    {
        Directory.CreateDirectory(directory);
        string file = Path.Combine(directory, $"{mutant.Id}.scenario");
        string[] arguments = ["exec", Path.Combine(program, Simulator), "shrink", "--seed", $"{seed}", "--out", file];
        (int? code, string output) = Tool.Run("dotnet", arguments, copy.Root, options.Limit);
        string[] lines = output.TrimEnd().Split('\n');
        Console.WriteLine(code == 0 ? $"{lines[^1].Trim()}: {file}" : $"{mutant.Id} is not shrunk: {lines[^1].Trim()}");
    }

    private Outcome Sweep(string program, long from, long to)
    {
        string[] arguments = ["exec", Path.Combine(program, Simulator), "sweep", "--seeds", $"{from}-{to}", "--jobs", "1", "--stop-at-first", "--shrink", "0"];
        (int? code, string output) = Tool.Run("dotnet", arguments, copy.Root, options.Limit);
        return SweepOutput.Read(code, output);
    }

    private Outcome RunTest(string program, MutantTest test)
    {
        string assembly = Path.ChangeExtension(Path.GetFileName(copy.ProjectFileOf(test.Project)), ".dll");
        string[] arguments = ["test", Path.Combine(program, assembly), "--filter", test.Filter, "--", "xUnit.StopOnFail=true"];
        (int? code, string output) = Tool.Run("dotnet", arguments, copy.Root, options.Limit);
        return TestOutput.Read(code, output);
    }

    private static void CopyProgram(string from, string to)
    {
        foreach (string file in Directory.EnumerateFiles(from, "*", SearchOption.AllDirectories))
        {
            string target = Path.Combine(to, Path.GetRelativePath(from, file));
            Directory.CreateDirectory(Path.GetDirectoryName(target)!);
            File.Copy(file, target);
        }
    }
}
