using System.Collections.Concurrent;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace DEngine.Mutants.Switching;

/// <summary>A copy of the tree in which core, storage and runtime are compiled with sites, and the workers that run it.</summary>
internal sealed class SwitchedEngine : IDisposable
{
    private static readonly string Reference = typeof(Switches).Assembly.Location;

    private readonly WorkingCopy _copy;
    private readonly WorkerProcess[] _workers;
    private readonly Dictionary<string, CSharpCompilation> _rooms = [];
    private readonly Dictionary<string, int> _errors = [];

    /// <exception cref="MutantException">The unchanged tree does not compile.</exception>
    public SwitchedEngine(string root, string? copyDirectory, int jobs, bool withTests = true)
    {
        Console.WriteLine("Building a copy of the tree ...");
        _copy = new WorkingCopy(root, copyDirectory);
        Files = SourceFile.Load(_copy.Root);
        string[] projects = withTests ? [.. Suite.Parts.Select(part => $"tests/{part.Project}")] : ["simulation/CommandLine", "transport/Runtime"];
        foreach (string project in projects) _copy.Build(project);
        string[] directories = [_copy.TrialsDirectory, .. projects.Select(project => Path.Combine(_copy.Root, project, "bin/Release/net10.0"))];
        _workers = [.. Enumerable.Range(0, jobs).Select(_ => new WorkerProcess(directories))];
    }

    public SourceFile[] Files { get; }

    /// <summary>Whether the site's file compiles with it, and has no more errors than it has without the generators of code.</summary>
    public bool Compiles(ISite site) => CountErrors(site.File, site.Wraps(0)) <= ErrorsOf(site.File);

    /// <summary>The sites that compile. Most do, so those of a file are tried together, and halved if that fails.</summary>
    public T[] Compiling<T>(IEnumerable<T> sites)
        where T : ISite
    {
        return [.. sites.GroupBy(site => site.File).SelectMany(ofFile => Add([], [.. ofFile], ErrorsOf(ofFile.Key)))];

        // Two sites may compile alone, and not together.
        T[] Add(T[] taken, T[] more, int errorsMax)
        {
            T[] all = [.. taken, .. more];
            if (CountErrors(all[0].File, all.SelectMany(site => site.Wraps(0))) <= errorsMax) return all;
            return more.Length == 1 ? taken : Add(Add(taken, more[..(more.Length / 2)], errorsMax), more[(more.Length / 2)..], errorsMax);
        }
    }

    /// <summary>Compiles the engine; a site's number is its place in the list.</summary>
    public void Compile(IReadOnlyList<ISite> sites)
    {
        if (sites.Count > Switches.CountMax) throw new MutantException($"there are {sites.Count} sites, and switches for {Switches.CountMax}");
        ILookup<SourceFile, Wrap> wraps = sites.SelectMany((site, number) => site.Wraps(number).Select(wrap => (site.File, wrap)))
            .ToLookup(pair => pair.File, pair => pair.wrap);
        Mutant all = Mutant.Unnamed("sites", [.. Files.Select(file => new Edit(file.Path, file.Text, Switched(file, wraps[file])))]);
        Directory.CreateDirectory(_copy.TrialsDirectory);
        (_, string error) = new MutantCompiler(_copy.Root, _copy.ProjectDirectories)
            .Compile(all, _copy.Root, _copy.TrialsDirectory, $"/reference:\"{Reference}\"");
        if (error.Length > 0) throw new MutantException($"the engine does not compile with its sites: {error}");
    }

    public string[] ListTests() => _workers[0].ListTests();

    /// <summary>Hands the jobs out in their order, each to the next worker that is free.</summary>
    /// <exception cref="MutantException"><paramref name="work"/> has thrown it.</exception>
    public void ForEach(IEnumerable<Job> jobs, Action<Job, WorkerProcess> work)
    {
        var left = new ConcurrentQueue<Job>(jobs);
        Task.WhenAll(_workers.Select(worker => Task.Factory.StartNew(() => Work(worker), TaskCreationOptions.LongRunning))).GetAwaiter().GetResult();

        void Work(WorkerProcess worker)
        {
            try
            {
                while (left.TryDequeue(out Job? job)) work(job, worker);
            }
            finally
            {
                left.Clear();
            }
        }
    }

    /// <summary>The next jobs get new processes.</summary>
    public void EndWorkers()
    {
        foreach (WorkerProcess worker in _workers) worker.Dispose();
    }

    public void Dispose()
    {
        EndWorkers();
        _copy.Dispose();
    }

    private static string Switched(SourceFile file, IEnumerable<Wrap> wraps)
    {
        IEnumerable<Wrap> pools =
            from access in file.Root.DescendantNodes().OfType<MemberAccessExpressionSyntax>()
            where access.ToString().EndsWith("ArrayPool<byte>.Shared", StringComparison.Ordinal)
            select new Wrap(access.Span, "Switches.InPlaceOf(", ")");
        return $"using Switches = {typeof(Switches).FullName}; {file.With(wraps.Concat(pools))}";
    }

    private int ErrorsOf(SourceFile file) => _errors.TryGetValue(file.Path, out int count) ? count : _errors[file.Path] = CountErrors(file, []);

    private int CountErrors(SourceFile file, IEnumerable<Wrap> wraps)
    {
        if (!_rooms.TryGetValue(file.Room, out CSharpCompilation? room)) _rooms[file.Room] = room = Load(file.Room);
        SyntaxTree old = room.SyntaxTrees.Single(tree => tree.FilePath == Path.GetFullPath(Path.Combine(_copy.Root, file.Path)));
        SyntaxTree changed = CSharpSyntaxTree.ParseText(Switched(file, wraps), (CSharpParseOptions)old.Options);
        return room.ReplaceSyntaxTree(old, changed).GetSemanticModel(changed).GetDiagnostics()
            .Count(found => found.DefaultSeverity == DiagnosticSeverity.Error);
    }

    private CSharpCompilation Load(string room)
    {
        CompiledProject project = CompiledProject.Load(Path.Combine(_copy.Root, room)) ?? throw new MutantException($"{room} has not been built");
        CSharpCommandLineArguments arguments = CSharpCommandLineParser.Default.Parse(project.Arguments, project.Directory, sdkDirectory: null);
        return CSharpCompilation.Create(
            arguments.CompilationName,
            arguments.SourceFiles.Select(source => CSharpSyntaxTree.ParseText(File.ReadAllText(source.Path), arguments.ParseOptions, source.Path)),
            arguments.MetadataReferences.Select(reference => reference.Reference).Append(Reference).Select(path => MetadataReference.CreateFromFile(path)),
            arguments.CompilationOptions);
    }
}
