using System.Text;
using DEngine.Protocol.KeyValue;

namespace DEngine.Server.Http;

/// <summary>
/// The parameters of a query string, or the fields of a JSON object. Ranges are specified the same way in both. Invalid input throws
/// <see cref="ApiException"/>.
/// </summary>
internal abstract class NamedFields
{
    /// <summary>The names that <see cref="RangeOptionsOr"/> reads.</summary>
    public static readonly string[] RangeOptionNames =
    [
        "limit", "revision", "order", "descending", "keys_only", "count", "count_only",
        "min_revision", "max_revision", "min_create_revision", "max_create_revision",
    ];

    /// <summary>Returns a field's bytes, or null if the field is absent.</summary>
    public abstract byte[]? Find(string name);

    /// <summary>Returns a Boolean field, or false if the field is absent.</summary>
    public abstract bool Flag(string name);

    public string? FindText(string name) => Find(name) is { } value ? Encoding.UTF8.GetString(value) : null;

    /// <summary>Returns a whole number from <paramref name="min"/> to <paramref name="max"/>, or null if the field is absent.</summary>
    public long? FindNumber(string name, long min = 0, long max = long.MaxValue) =>
        !Has(name) ? null
        : WholeNumberOf(name) is { } number && number >= min && number <= max ? number
        : throw Invalid($"{PathOf(name)} must be a whole number from {min} to {max}");

    /// <summary>Returns whether an encoding field specifies base64, or null if the field is absent.</summary>
    public bool? IsBase64(string name = "encoding") => FindText(name) switch
    {
        null => null,
        "utf8" => false,
        "base64" => true,
        { } other => throw Invalid($"{PathOf(name)} must be utf8 or base64, not \"{Shortened(other)}\""),
    };

    /// <summary>Returns the range that <c>key</c>, <c>prefix</c>, or <c>start</c> and <c>end</c> specify, or null if none of them is present.</summary>
    public KeyRange? FindKeys() => (FindKey("key"), FindKey("prefix"), FindKey("start"), FindKey("end")) switch
    {
        (null, null, null, null) => default(KeyRange?),
        ({ } key, null, null, null) => KeyRange.Key(key),
        (null, { } prefix, null, null) => KeyRange.Prefix(prefix),
        (null, null, var start, var end) => KeyRange.Between(start ?? [], end ?? []),
        _ => throw Invalid($"give only one of {PathOf("key")}, prefix, or start and end"),
    };

    public KeyRange RequireKeys() => FindKeys() ?? throw Invalid($"{PathOf("key")} is missing; give key, prefix, or start and end");

    /// <param name="limit">The limit to use if the request specifies none.</param>
    public RangeOptions RangeOptionsOr(int limit) => new()
    {
        Limit = (int)(FindNumber("limit", 1, StoreLimits.PageEntriesMax) ?? limit),
        Revision = FindNumber("revision") ?? 0,
        OrderBy = FindText("order") switch
        {
            null or "key" => RangeOrder.Key,
            "version" => RangeOrder.Version,
            "create_revision" => RangeOrder.CreateRevision,
            "revision" => RangeOrder.Revision,
            "value" => RangeOrder.Value,
            _ => throw Invalid($"{PathOf("order")} must be key, version, create_revision, revision or value"),
        },
        Descending = Flag("descending"),
        KeysOnly = Flag("keys_only"),
        WithCount = Flag("count"),
        CountOnly = Flag("count_only"),
        MinRevision = FindNumber("min_revision") ?? 0,
        MaxRevision = FindNumber("max_revision") ?? 0,
        MinCreateRevision = FindNumber("min_create_revision") ?? 0,
        MaxCreateRevision = FindNumber("max_create_revision") ?? 0,
    };

    /// <summary>Truncates text from a client, so that an error message can quote it.</summary>
    public static string Shortened(string given) => given.Length > 64 ? given[..(char.IsHighSurrogate(given[63]) ? 63 : 64)] + "…" : given;

    protected static ApiException Invalid(string message) => new(ApiError.InvalidRequest(message));

    protected abstract bool Has(string name);

    /// <summary>Returns the value of a field that is present, or null if it is not a whole number.</summary>
    protected abstract long? WholeNumberOf(string name);

    protected virtual byte[]? FindKey(string name) => Find(name);

    /// <summary>Returns a field's name as it appears in error messages.</summary>
    protected virtual string PathOf(string name) => name;
}
