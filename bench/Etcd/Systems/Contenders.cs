namespace DEngine.Bench.Etcd.Systems;

/// <summary>The builds of DEngine in one run, as the options --release, --with and --set name them.</summary>
/// <param name="Today">The current build, whose figures are published.</param>
internal sealed record Contenders(Build Today)
{
    public Build? Release { get; init; }

    public IReadOnlyList<Build> Variants { get; init; } = [];

    /// <summary>The others are compared with this build.</summary>
    public Build Reference => Release ?? Today;

    /// <summary>The builds that are compared with the reference.</summary>
    public IReadOnlyList<Build> Others => Release is null ? Variants : [Today, .. Variants];

    /// <summary>All the builds. The reference appears twice, so that its two clusters show how much identical builds differ.</summary>
    public IReadOnlyList<Build> All => [Reference, Reference.Twin(), .. Others];

    /// <param name="text">
    /// NAME=DIRECTORY, with the directory in the form that <see cref="Build.Parse"/> accepts. If there is no directory before the first comma, the current
    /// build is used.
    /// </param>
    /// <exception cref="ArgumentException">The text is invalid. The message says why.</exception>
    public Contenders With(string text)
    {
        if (text.Split('=', 2) is not [{ Length: > 0 } name, { Length: > 0 } rest] || All.Any(build => build.Name == name))
            throw new ArgumentException($"--with takes a new NAME=DIRECTORY[,VARIABLE=VALUE]..., not \"{text}\".");
        Build variant = rest.StartsWith(',') ? (Today with { Name = name }).With(rest[1..].Split(',')) : Build.Parse(rest, name);
        return this with { Variants = [.. Variants, variant] };
    }

    /// <summary>Gives every build these settings, unless it has its own.</summary>
    public Contenders WithAll(IReadOnlyList<string> settings) =>
        new(Today.With(settings)) { Release = Release?.With(settings), Variants = [.. Variants.Select(build => build.With(settings))] };

    public override string ToString() => string.Join('\n', All.Where(build => !build.IsTwin))
        + (All.DistinctBy(build => build.IsNative).Count() > 1 ? "\nWARNING: Native servers are compared with servers on the runtime." : "");
}
