namespace DEngine.Load;

/// <summary>The sums for a caller or a prefix: either its load per second, or the data that it holds.</summary>
internal sealed class Tally
{
    /// <summary>The number of requests or keys.</summary>
    public double Count { get; set; }

    public double Bytes { get; set; }

    /// <summary>The total time from the arrival of requests to their responses.</summary>
    public double Seconds { get; set; }

    public double Errors { get; set; }

    /// <summary>The requests by the name of their method.</summary>
    public Dictionary<string, double>? Methods { get; set; }

    public Dictionary<string, double>? MethodBytes { get; set; }

    public Dictionary<string, double>? MethodSeconds { get; set; }

    /// <summary>The errors by the name of their outcome.</summary>
    public Dictionary<string, double>? ErrorKinds { get; set; }

    public void Add(Tally other)
    {
        (Count, Bytes, Seconds, Errors) = (Count + other.Count, Bytes + other.Bytes, Seconds + other.Seconds, Errors + other.Errors);
        (Methods, MethodBytes) = (Sum(Methods, other.Methods), Sum(MethodBytes, other.MethodBytes));
        (MethodSeconds, ErrorKinds) = (Sum(MethodSeconds, other.MethodSeconds), Sum(ErrorKinds, other.ErrorKinds));
    }

    /// <summary>Returns whether its count, bytes, time or errors exceed the given fraction of the total.</summary>
    public bool Exceeds(double share, Tally total) =>
        Count > share * total.Count || Bytes > share * total.Bytes || Seconds > share * total.Seconds || Errors > share * total.Errors;

    private static Dictionary<string, double>? Sum(Dictionary<string, double>? sums, Dictionary<string, double>? more)
    {
        if (more is null) return sums;
        sums ??= [];
        foreach ((string name, double amount) in more) sums[name] = sums.GetValueOrDefault(name) + amount;
        return sums;
    }
}
