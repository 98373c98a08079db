using DEngine.Protocol.Access;
using DEngine.Protocol.KeyValue;

namespace DEngine.Protocol.Quotas;

/// <summary>What a quota applies to. The values are stored in the log, and must never change.</summary>
internal enum QuotaKind : byte
{
    User = 0,
    Prefix = 1,
}

/// <summary>The limits of one user, or of the keys with one prefix. A limit that is null is not set.</summary>
/// <param name="Kind">What the quota applies to. A user's quota limits requests and leases, and a prefix's quota limits bytes and keys.</param>
/// <param name="Name">The user's name, or the prefix as text. The empty prefix covers all keys.</param>
internal sealed record Quota(QuotaKind Kind, string Name)
{
    /// <summary>The maximum number of quotas. It affects how log entries are applied, so it must never change.</summary>
    public const int CountMax = 4096;

    /// <summary>The maximum number of requests per second, enforced separately on each node.</summary>
    public long? RequestsPerSecond { get; init; }

    /// <summary>The maximum number of leases granted by the user.</summary>
    public long? Leases { get; init; }

    /// <summary>The maximum total size of the existing keys and their values.</summary>
    public long? Bytes { get; init; }

    public long? Keys { get; init; }

    public bool HasLimit => (RequestsPerSecond ?? Leases ?? Bytes ?? Keys) is not null;

    /// <summary>A message that explains why the quota is invalid, or null if it is valid.</summary>
    public string? ValidationError => Kind == QuotaKind.User
        ? AccessFields.ValidateName("user", Name) ?? ((Bytes ?? Keys) is not null ? "Byte and key limits apply only to a prefix, not to a user." : null)
            ?? (RequestsPerSecond < 1 ? "A rate limit must be at least 1 request per second." : null)
        : Name.Length > 0 && AccessFields.ValidateName("prefix", Name) is not null
            ? $"The prefix of a quota must be at most {AccessFields.NameBytesMax} bytes of text without control characters."
        : (RequestsPerSecond ?? Leases) is not null ? "Request and lease limits apply only to a user, not to a prefix." : null;

    /// <summary>Reads a quota. If the bytes are not a valid quota, the reader becomes invalid.</summary>
    public static Quota Read(FieldReader fields)
    {
        var quota = new Quota((QuotaKind)fields.Byte((byte)QuotaKind.Prefix), fields.Name());
        FieldFlags isSet = fields.Flags(4);
        quota = quota with { RequestsPerSecond = Limit(0), Leases = Limit(1), Bytes = Limit(2), Keys = Limit(3) };
        fields.Require(quota.ValidationError is null);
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

    /// <summary>Returns this quota with its unset limits taken from an earlier quota.</summary>
    public Quota WithUnsetLimitsFrom(Quota? earlier) => this with
    {
        RequestsPerSecond = RequestsPerSecond ?? earlier?.RequestsPerSecond,
        Leases = Leases ?? earlier?.Leases,
        Bytes = Bytes ?? earlier?.Bytes,
        Keys = Keys ?? earlier?.Keys,
    };
}
