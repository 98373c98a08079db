using DEngine.Protocol.Messages;

namespace DEngine.Server.Http;

/// <summary>How a request and the command line say what a read may rely on.</summary>
internal static class ConsistencyNames
{
    public const string Allowed = "linearizable, lease or eventual";

    /// <summary>What a request says; null: nothing.</summary>
    /// <exception cref="ApiException">There is no such consistency.</exception>
    public static ReadConsistency? Find(QueryText query)
    {
        if (query.FindText("consistency") is not { } text)
            return null;
        return TryParse(text, out ReadConsistency consistency)
            ? consistency
            : throw new ApiException(ApiError.InvalidRequest($"consistency must be {Allowed}, not \"{text}\""));
    }

    public static bool TryParse(string text, out ReadConsistency consistency)
    {
        (bool known, consistency) = text.ToUpperInvariant() switch
        {
            "LINEARIZABLE" or "LINEARIZABLEREAD" => (true, ReadConsistency.Linearizable),
            "LEASE" or "LEASEREAD" => (true, ReadConsistency.Lease),
            "EVENTUAL" or "EVENTUALCONSISTENCY" => (true, ReadConsistency.Eventual),
            _ => (false, default),
        };
        return known;
    }
}
