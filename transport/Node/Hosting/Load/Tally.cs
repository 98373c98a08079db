namespace DEngine.Load;

/// <summary>What is added up for a caller or a prefix: its load in a second, or the data that it holds.</summary>
internal sealed class Tally
{
    /// <summary>Requests, or keys.</summary>
    public double Count { get; set; }

    public double Bytes { get; set; }

    public double Errors { get; set; }

    /// <summary>The requests by the name of their method.</summary>
    public Dictionary<string, double>? Methods { get; set; }

    public void Add(Tally other)
    {
        (Count, Bytes, Errors) = (Count + other.Count, Bytes + other.Bytes, Errors + other.Errors);
        if (other.Methods is null) return;
        Methods ??= [];
        foreach ((string method, double count) in other.Methods) Methods[method] = Methods.GetValueOrDefault(method) + count;
    }

    /// <summary>Whether it has more than a share of the total by any measure.</summary>
    public bool Exceeds(double share, Tally total) => Count > share * total.Count || Bytes > share * total.Bytes || Errors > share * total.Errors;
}
