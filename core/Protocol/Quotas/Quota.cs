using DEngine.Protocol.Access;
using DEngine.Protocol.KeyValue;

namespace DEngine.Protocol.Quotas;

/// <summary>What a quota is for. In the log: never renumber.</summary>
internal enum QuotaKind : byte
{
    User = 0,
    Prefix = 1,
}

/// <summary>The limits of one user, or of the keys with one prefix. A limit that is null is not set.</summary>
/// <param name="Kind">A user has the first two limits, and a prefix the other two.</param>
/// <param name="Name">Of the user, or the prefix as text. The empty prefix covers all keys.</param>
internal sealed record Quota(QuotaKind Kind, string Name)
{
    /// <summary>So many quotas exist at most. It decides what entries do: never change it.</summary>
    public const int CountMax = 4096;

    /// <summary>At each node.</summary>
    public long? RequestsPerSecond { get; init; }

    /// <summary>That the user has granted.</summary>
    public long? Leases { get; init; }

    /// <summary>Of the keys that exist and their values.</summary>
    public long? Bytes { get; init; }

    public long? Keys { get; init; }

    public bool HasLimit => (RequestsPerSecond ?? Leases ?? Bytes ?? Keys) is not null;

    /// <summary>Why there can be no such quota; null: there can.</summary>
    public string? Mistake => Kind == QuotaKind.User
        ? AccessFields.MistakeOfName("user", Name) ?? ((Bytes ?? Keys) is not null ? "Byte and key limits apply only to a prefix, not to a user." : null)
            ?? (RequestsPerSecond < 1 ? "A rate limit must be at least 1 request per second." : null)
        : Name.Length > 0 && AccessFields.MistakeOfName("prefix", Name) is not null
            ? $"The prefix of a quota must be at most {AccessFields.NameBytesMax} bytes of text without control characters."
        : (RequestsPerSecond ?? Leases) is not null ? "Request and lease limits apply only to a user, not to a prefix." : null;

    /// <summary>Bytes that are no quota leave the reader invalid.</summary>
    public static Quota Read(FieldReader fields)
    {
        var quota = new Quota((QuotaKind)fields.Byte((byte)QuotaKind.Prefix), fields.Name());
        FieldFlags isSet = fields.Flags(4);
        quota = quota with { RequestsPerSecond = Limit(0), Leases = Limit(1), Bytes = Limit(2), Keys = Limit(3) };
        fields.Require(quota.Mistake is null);
        return quota;

        long? Limit(int place) => isSet[place] ? fields.Number(min: 0) : null;
    }

    public void Write(FieldWriter fields)
    {
        fields.Byte((byte)Kind).Name(Name).Flags(RequestsPerSecond.HasValue, Leases.HasValue, Bytes.HasValue, Keys.HasValue);
        foreach (long? limit in (ReadOnlySpan<long?>)[RequestsPerSecond, Leases, Bytes, Keys])
        {
            if (limit is { } set) fields.Number(set);
        }
    }

    /// <summary>These limits, and those of an earlier quota that these leave open.</summary>
    public Quota Over(Quota? earlier) => this with
    {
        RequestsPerSecond = RequestsPerSecond ?? earlier?.RequestsPerSecond,
        Leases = Leases ?? earlier?.Leases,
        Bytes = Bytes ?? earlier?.Bytes,
        Keys = Keys ?? earlier?.Keys,
    };
}
