using System.Runtime.InteropServices;
using System.Text.Json;

namespace DEngine.Server.Http;

/// <summary>
/// Reads one object of a nested request body, as strictly as <see cref="RequestReader"/> reads flat bodies. Error messages include the path, such as
/// <c>success[2].put.key</c>.
/// </summary>
internal sealed class JsonFields : NamedFields
{
    private readonly JsonElement _object;
    private readonly string _path;
    private readonly bool _hasBase64Keys;

    /// <param name="element">The element to read, which must be an object.</param>
    /// <param name="path">The object's path, which is empty for the body itself.</param>
    /// <param name="outer">The enclosing object, whose encodings apply unless this object specifies its own.</param>
    /// <param name="allowed">The allowed fields, in addition to <c>encoding</c> and <c>key_encoding</c>.</param>
    public JsonFields(JsonElement element, string path, JsonFields? outer, string[] allowed)
    {
        (_object, _path) = (element, path);
        if (element.ValueKind != JsonValueKind.Object)
            throw Invalid($"{Place} is not a JSON object; expected {Show(allowed)}");
        HashSet<string> given = [];
        foreach (JsonProperty field in element.EnumerateObject())
        {
            string name = field.Name;
            if (!allowed.Contains(name) && name is not ("encoding" or "key_encoding"))
                throw Invalid($"\"{Shortened(name)}\" is not a field of {Place}; expected {Show(allowed)}");
            if (!given.Add(name))
                throw Invalid($"{PathOf(name)} is given twice");
        }

        HasBase64Values = IsBase64() ?? outer?.HasBase64Values ?? false;
        _hasBase64Keys = IsBase64("key_encoding") ?? outer?._hasBase64Keys ?? false;
    }

    private delegate T TokenReader<out T>(ref Utf8JsonReader reader, string name);

    public bool HasBase64Values { get; }

    public string Place => _path.Length == 0 ? "the body" : _path;

    public override byte[]? Find(string name) => Has(name) ? Read(name, RequestReader.Text) : null;

    public override bool Flag(string name) => Has(name) && _object.GetProperty(name).ValueKind switch
    {
        JsonValueKind.True => true,
        JsonValueKind.False => false,
        _ => throw Invalid($"{PathOf(name)} must be true or false"),
    };

    public byte[]? FindValue(string name) => Decoded(name, HasBase64Values);

    public long? FindLease(string name) => IsSet(name) ? Read(name, LeaseFields.ReadId) : null;

    public TimeSpan? FindTimeToLive(string name) => IsSet(name) ? Read(name, LeaseFields.ReadTimeToLive) : null;

    public JsonFields? FindObject(string name, string[] allowed) => Has(name) ? new JsonFields(_object.GetProperty(name), PathOf(name), this, allowed) : null;

    /// <summary>Returns the objects in a list, or an empty sequence if the list is absent.</summary>
    public IEnumerable<JsonFields> Objects(string name, string[] allowed) =>
        !_object.TryGetProperty(name, out JsonElement list) ? []
        : list.ValueKind == JsonValueKind.Array ? list.EnumerateArray().Select((item, i) => new JsonFields(item, $"{PathOf(name)}[{i}]", this, allowed))
        : throw Invalid($"{PathOf(name)} must be a list");

    /// <summary>Creates an invalid request error whose message begins with the field's path.</summary>
    public ApiException InvalidField(string name, string what) => Invalid($"{PathOf(name)} {what}");

    protected override bool Has(string name) => _object.TryGetProperty(name, out _);

    protected override long? WholeNumberOf(string name) =>
        _object.GetProperty(name) is { ValueKind: JsonValueKind.Number } element && element.TryGetInt64(out long number) ? number : null;

    protected override byte[]? FindKey(string name) => Decoded(name, _hasBase64Keys);

    protected override string PathOf(string name) => _path.Length == 0 ? name : $"{_path}.{name}";

    /// <summary>Returns whether a field is present and not null. Serializers write null for fields that are not set.</summary>
    private bool IsSet(string name) => Has(name) && _object.GetProperty(name).ValueKind != JsonValueKind.Null;

    private static string Show(string[] names) => $"{{\"{string.Join("\", \"", names)}\"}}";

    private byte[]? Decoded(string name, bool isBase64) => Find(name) is { } text ? RequestReader.Decode(text, PathOf(name), isBase64) : null;

    private T Read<T>(string name, TokenReader<T> read)
    {
        Utf8JsonReader reader = new(JsonMarshal.GetRawUtf8Value(_object.GetProperty(name)));
        _ = reader.Read();
        return read(ref reader, PathOf(name));
    }
}
