using System.Text.Json.Serialization;

namespace DEngine.Mutants.Blind;

/// <summary>A <see cref="BlindChange"/> in words, and what has become of it so far.</summary>
internal sealed record BlindResult(string Id, string Kind, string Path, int Line, string Old, string New)
{
    [JsonInclude]
    public Outcome Outcome { get; private set; } = new(false, "", 0, "", 0);

    /// <summary>Seeds that have executed its place.</summary>
    [JsonInclude]
    public int Reached { get; private set; }

    /// <summary>Those in which it would have given another value there.</summary>
    [JsonInclude]
    public int Acted { get; private set; }

    /// <summary>Seeds whose trace it has altered.</summary>
    [JsonInclude]
    public int Altered { get; private set; }

    public static BlindResult Of(BlindChange change) =>
        new(change.Id, change.Kind, change.File.Path, change.File.LineOf(change.Span.Start), change.Old, change.New);

    /// <summary>Whether this seed, or with 0 a test, can improve the outcome. A seed is better than a test, and an earlier seed than a later one.</summary>
    public bool IsOpenAt(long seed) => seed == 0 ? !Outcome.IsFound : Outcome.Seed == 0 || seed < Outcome.Seed;

    public void OnSeed(bool acts, bool alters)
    {
        Reached++;
        if (acts) Acted++;
        if (alters) Altered++;
    }

    public void OnFound(long seed, string checker, string name)
    {
        if (IsOpenAt(seed)) Outcome = new Outcome(true, checker, seed, name, 0);
    }
}
