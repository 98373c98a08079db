using DEngine.Protocol.Messages;

namespace DEngine.Server.Http;

/// <summary>Parses the names of the read consistency levels, in requests and on the command line.</summary>
internal static class ConsistencyNames
{
    public const string Allowed = "linearizable, lease or eventual";

    /// <summary>Returns the consistency that a query string specifies, or null if it specifies none.</summary>
    /// <exception cref="ApiException">The name is not a known consistency level.</exception>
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
