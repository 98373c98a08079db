namespace DEngine.Mutants.Switching;

/// <summary>
/// The engine, compiled once with all mutants that change only method bodies. Each mutant has a switch that turns it on at run time.
/// </summary>
internal sealed class SwitchedEngine
{
    private readonly string[] _directories;
    private readonly List<SwitchedMutant> _switched;

    /// <param name="copy">A working copy in which the simulator has been built.</param>
    /// <param name="compiler">The compiler for that copy.</param>
    /// <param name="mutants">Mutants that apply to the tree. Any that gets no switch is left to the caller.</param>
    public SwitchedEngine(WorkingCopy copy, MutantCompiler compiler, IEnumerable<Mutant> mutants)
    {
        string directory = Path.Combine(copy.MutantsDirectory, "switched");
        _directories = [directory, copy.OutputOf(WorkingCopy.SimulatorProject)];
        _switched = [.. mutants.Select(mutant => SwitchedMutant.Of(mutant, path => SourceFile.Read(copy.Root, path))).OfType<SwitchedMutant>()];
        while (_switched.Count > 0)
        {
            Directory.CreateDirectory(directory);
            string error = compiler.Compile(SwitchedMutant.Sources(_switched), directory, $"/reference:\"{typeof(Switches).Assembly.Location}\"").Error;
            if (error.Length == 0) return;

            // The mutants of the file with the error are compiled one by one, which shows the one at fault.
            Console.WriteLine($"Some mutants get no switch, and take longer: {error}");
            Directory.Delete(directory, recursive: true);
            if (_switched.RemoveAll(mutant => mutant.Paths.Any(path => error.Contains($"{path}(", StringComparison.Ordinal))) == 0) _switched.Clear();
        }
    }

    public IEnumerable<Mutant> Mutants => _switched.Select(switched => switched.Mutant);

    public WorkerProcess NewWorker() => new(_directories);

    /// <summary>Runs seeds with the mutant's switch on, up to the first that fails.</summary>
    /// <exception cref="MutantException">That seed also fails without a mutant.</exception>
    public Outcome Sweep(Mutant mutant, WorkerProcess worker, int seeds)
    {
        int number = _switched.FindIndex(switched => switched.Mutant == mutant);
        for (int seed = 1; seed <= seeds; seed++)
        {
            string failure = worker.Run(number, seed);
            if (failure.Length > 0 && worker.Run(Switches.None, seed).Length > 0)
            {
                // An earlier mutant may have corrupted process-wide state, such as the buffer pool.
                worker.Dispose();
                if (worker.Run(Switches.None, seed) is [_, ..] own) throw new MutantException($"the unchanged tree does not pass seed {seed}: {own}");
                failure = worker.Run(number, seed);
            }

            if (failure.Length > 0) return new Outcome(true, SweepOutput.CheckerOf(failure), seed, failure);
        }

        return new Outcome(false, "", 0, $"seeds 1 to {seeds} pass");
    }
}
