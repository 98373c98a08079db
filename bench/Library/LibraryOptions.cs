using DEngine.Bench.Etcd;
using DEngine.Bench.Etcd.Systems;
using DEngine.Bench.Library.Nodes;

namespace DEngine.Bench.Library;

/// <summary>The command line of <see cref="LibraryCommand"/>.</summary>
/// <param name="Data">The directory in which the nodes get a temporary directory.</param>
internal sealed record LibraryOptions(string Data)
{
    public Build? Release { get; private init; }

    /// <summary>The path of the compiled dqlite.go.</summary>
    public string? Dqlite { get; private init; }

    public IReadOnlyList<LibraryCase> Cases { get; private init; } = [.. LibraryCase.All.Where(line => line.Kind != NodeKind.Database)];

    public IReadOnlyList<LibrarySystem> Systems { get; private init; } = [];

    public int Rounds { get; private init; } = 10;

    /// <summary>The length of one turn, in seconds.</summary>
    public double Window { get; private init; } = 0.6;

    /// <summary>The most load that a new cluster gets before it is measured, in seconds.</summary>
    public double WarmUp { get; private init; } = 30;

    /// <summary>The size of the application objects that each process keeps alive.</summary>
    public int LiveMegabytes { get; private init; }

    public int? HeapMebibytes { get; private init; }

    /// <exception cref="ArgumentException">The message says what is wrong.</exception>
    public static LibraryOptions Parse(string directory, string[] arguments)
    {
        LibraryOptions options = arguments.Chunk(2).Aggregate(new LibraryOptions(directory), (parsed, pair) => pair switch
        {
            ["--release", string value] => parsed with { Release = Build.Parse(value) },
            ["--dqlite", string value] => parsed with { Dqlite = Path.GetFullPath(value) },
            ["--cases", string value] => parsed with { Cases = LibraryCase.Select(value.Split(',')) },
            ["--systems", string value] => parsed with { Systems = [.. value.Split(',').Select(SystemNamed).Distinct().Order()] },
            ["--rounds", string value] => parsed with { Rounds = EtcdOptions.Number(pair[0], value, 1, 1000) },
            ["--window", string value] => parsed with { Window = EtcdOptions.Number(pair[0], value, 0.01, 60) },
            ["--warm-up", string value] => parsed with { WarmUp = EtcdOptions.Number(pair[0], value, 0.0, 600) },
            ["--live-mb", string value] => parsed with { LiveMegabytes = EtcdOptions.Number(pair[0], value, 0, 100_000) },
            ["--heap-mib", string value] => parsed with { HeapMebibytes = EtcdOptions.Number(pair[0], value, 64, 1_000_000) },
            ["--data", string value] => parsed with { Data = value },
            _ => throw new ArgumentException(
                $"\"{string.Join(' ', pair)}\" is not an option with its value. The options are --release DIRECTORY, --dqlite PROGRAM, --cases A,B, "
                + "--systems A,B, --rounds N, --window SECONDS, --warm-up SECONDS, --live-mb N, --heap-mib N and --data DIRECTORY."),
        });

        if (options.Systems.Count == 0) options = options with { Systems = [.. Enum.GetValues<LibrarySystem>().Where(options.IsAvailable)] };
        if (options.Dqlite is null && options.Systems.Contains(LibrarySystem.Dqlite))
            throw new ArgumentException("The system \"dqlite\" needs --dqlite PROGRAM. `make bench-sqlite` builds that program.");
        if (options.Release is null && options.Systems.Any(system => system.IsRelease()))
            throw new ArgumentException("The systems \"release\" and \"twin\" need a release. Name one with RELEASE=VERSION or --release DIRECTORY.");
        if (options.LiveMegabytes >= options.HeapMebibytes)
            throw new ArgumentException("The objects of --live-mb do not fit into the heap of --heap-mib. Raise the limit, or use only one of the options.");

        options = options with { Cases = [.. options.Cases.Where(line => options.Systems.Any(system => system.Runs(line)))] };
        options = options with { Systems = [.. options.Systems.Where(system => options.Cases.Any(line => system.Runs(line)))] };
        return options.Cases.Count > 0 ? options : throw new ArgumentException("The systems run none of the selected cases. Add \"today\" to --systems.");
    }

    /// <summary>Returns the libraries and environment variables for a system's processes.</summary>
    public Build BuildOf(LibrarySystem system) =>
        (system.IsRelease() ? Release! : new Build(Environment.ProcessPath!) { Libraries = AppContext.BaseDirectory })
        .With(HeapMebibytes is { } limit ? [$"DOTNET_GCHeapHardLimit={(long)limit << 20:x}"] : []);

    private static LibrarySystem SystemNamed(string name) => name switch
    {
        "today" => LibrarySystem.Today,
        "release" => LibrarySystem.Release,
        "twin" => LibrarySystem.Twin,
        "dotnext" => LibrarySystem.DotNext,
        "plain" => LibrarySystem.PlainSqlite,
        "dqlite" => LibrarySystem.Dqlite,
        _ => throw new ArgumentException($"\"{name}\" is not a system. The systems are today, release, twin, dotnext, plain and dqlite."),
    };

    private bool IsAvailable(LibrarySystem system) => system.IsRelease() ? Release is not null : system != LibrarySystem.Dqlite || Dqlite is not null;
}
