using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Tls;

namespace DEngine;

/// <summary>
/// Parses endpoints and options from text, such as <c>a:9081,b:9081,requestTimeout=2000</c>, and collects every error. The client, its configuration section
/// and the command line all use it.
/// </summary>
internal sealed class ConnectionString
{
    private const string Scheme = "http://";
    private const string TlsScheme = "https://";
    private const string EndpointForms = "HOST:PORT, [IPv6]:PORT or http://HOST:PORT";
    private const string TimeoutForms = "a duration greater than 0: milliseconds such as 2000, or 2s, 500ms, 00:00:02, infinite";
    private const int ShownCharactersMax = 80;

    private static readonly Option[] Known =
    [
        new(nameof(DEngineClientOptions.ClusterId), "a cluster name", (o, text) => text.Length > 0 ? o with { ClusterId = text } : null),
        new(nameof(DEngineClientOptions.RequestTimeout), TimeoutForms, (o, text) => ToTimeout(text) is { } time ? o with { RequestTimeout = time } : null),
        new(nameof(DEngineClientOptions.SilenceTimeout), TimeoutForms, (o, text) => ToTimeout(text) is { } time ? o with { SilenceTimeout = time } : null),
        new(nameof(DEngineClientOptions.DefaultConsistency), "linearizable, lease or eventual",
            (o, text) => ToConsistency(text) is { } consistency ? o with { DefaultConsistency = consistency } : null),
        new(nameof(DEngineClientOptions.DiscoversMembers), "true or false", (o, text) => bool.TryParse(text, out bool on)
            ? o with { DiscoversMembers = on }
            : null),
        new(nameof(DEngineClientOptions.RequestsMax), "a number of at least 1",
            (o, text) => ToNumber(text) is > 0 and int count ? o with { RequestsMax = count } : null),
        new(nameof(DEngineClientOptions.KeyBytesMax), "a number of at least 1",
            (o, text) => ToNumber(text) is > 0 and int bytes ? o with { KeyBytesMax = bytes } : null),
        new(nameof(DEngineClientOptions.ValueBytesMax), "a number of at least 0",
            (o, text) => ToNumber(text) is { } bytes ? o with { ValueBytesMax = bytes } : null),
        new(nameof(DEngineClientOptions.TxnOperationsMax), "a number from 128 to 4096", (o, text) =>
            ToNumber(text) is >= StoreLimits.OperationsMax and <= StoreLimits.OperationsCeiling and int count ? o with { TxnOperationsMax = count } : null),
        new(nameof(DEngineClientOptions.User), "a user name", (o, text) => text.Length > 0 ? o with { User = text } : null),
        new(nameof(DEngineClientOptions.Password), "any text", (o, text) => o with { Password = text }),
        new("EscapedPassword", "URL-encoded text", (o, text) => o with { Password = Uri.UnescapeDataString(text) }),
        new(nameof(DEngineClientOptions.Secret), ClusterSecret.Allowed, (o, text) => ClusterSecret.FindFault(text) is null ? o with { Secret = text } : null),
        new(nameof(DEngineClientOptions.SecretPath), "a path", (o, text) => text.Length > 0 ? o with { SecretPath = text } : null, "secretFile"),
        new(nameof(DEngineClientOptions.UseTls), "true or false", (o, text) => bool.TryParse(text, out bool on) ? o with { UseTls = on } : null, "tls", "ssl"),
        new(nameof(DEngineClientOptions.CertificateAuthorityPath), "a path",
            (o, text) => text.Length > 0 ? o with { CertificateAuthorityPath = text } : null, "cacert"),
        new(nameof(DEngineClientOptions.CertificatePath), "a path", (o, text) => text.Length > 0 ? o with { CertificatePath = text } : null, "cert"),
        new(nameof(DEngineClientOptions.PrivateKeyPath), "a path", (o, text) => text.Length > 0 ? o with { PrivateKeyPath = text } : null, "key"),
        new(nameof(DEngineClientOptions.PrivateKeyPasswordPath), "a path",
            (o, text) => text.Length > 0 ? o with { PrivateKeyPasswordPath = text } : null, "keyPasswordFile"),
    ];

    private readonly List<NodeAddress> _endpoints = [];
    private readonly List<string> _errors = [];
    private DEngineClientOptions _options = new() { Endpoints = [] };
    private bool _hasEndpoint;
    private bool _hasTlsEndpoint;

    /// <summary>
    /// Whether the previous item was an endpoint. Only then is a bare number a port. After an option, it results from a decimal comma, as in
    /// <c>requestTimeout=1,5</c>.
    /// </summary>
    private bool _followsEndpoint;

    /// <exception cref="ArgumentException">The connection string has errors. The message lists all of them.</exception>
    public static DEngineClientOptions Parse(string connectionString)
    {
        ArgumentNullException.ThrowIfNull(connectionString);
        const string Place = "connection string";
        ConnectionString read = new();
        read.Add(connectionString, Place);
        return read.TryFinish(Place, out DEngineClientOptions? options, out IReadOnlyList<string> errors)
            ? options
            : throw new ArgumentException(string.Join(Environment.NewLine, errors), nameof(connectionString));
    }

    /// <summary>Parses the connection string of a database, which also has the option <c>database=NAME</c>.</summary>
    /// <returns>The options, the database's name, and the text without its credentials.</returns>
    /// <inheritdoc cref="Parse" path="/exception"/>
    public static (DEngineClientOptions Options, string Database, string Redacted) ParseForDatabase(string connectionString)
    {
        ArgumentNullException.ThrowIfNull(connectionString);
        string[] parts = Split(connectionString);
        DEngineClientOptions options = Parse(string.Join(',', parts.Where(static part => !IsDatabase(part))));
        return parts.LastOrDefault(IsDatabase) is { } database && AsOption(database) is (_, { Length: > 0 } name)
            ? (options, name, string.Join(',', parts.Where(static part => !IsCredential(part))))
            : throw new ArgumentException("connection string: found no database, allowed: endpoints, followed by database=NAME", nameof(connectionString));

        static bool IsDatabase(string part) => AsOption(part)?.Name.Equals("database", StringComparison.OrdinalIgnoreCase) == true;

        static bool IsCredential(string part) =>
            Find(AsOption(part)?.Name ?? "")?.Name is nameof(DEngineClientOptions.Password) or "EscapedPassword" or nameof(DEngineClientOptions.Secret);
    }

    /// <summary>Parses a list of endpoints without options.</summary>
    /// <param name="text">The list, such as <c>a:9081,9082,http://b:9081</c>.</param>
    /// <param name="endpoints">The endpoints, of which there is at least one.</param>
    /// <param name="error">The first error, in the form "found …, allowed: …".</param>
    public static bool TryParseEndpoints(
        string text, [NotNullWhen(true)] out IReadOnlyList<NodeAddress>? endpoints, [NotNullWhen(false)] out string? error)
    {
        ConnectionString read = new();
        foreach (string part in Split(text)) read.AddEndpoint(part, place: "");
        bool isRead = read.TryFinish(place: "", out _, out IReadOnlyList<string> errors);
        (endpoints, error) = isRead ? (read._endpoints, null) : ((IReadOnlyList<NodeAddress>?)null, errors[0]);
        return isRead;
    }

    /// <summary>Whether a connection string asks for TLS, with an https URL or with an option.</summary>
    public static bool AsksForTls(string text) => Split(text).Any(part =>
        AsOption(part) is var (name, value) ? AsksForTls(name, value) : part.StartsWith(TlsScheme, StringComparison.OrdinalIgnoreCase));

    /// <summary>Whether a connection string explicitly asks for clear text, with an http URL or with an option.</summary>
    public static bool DeclinesTls(string text) => Split(text).Any(part =>
        AsOption(part) is var (name, value) ? DeclinesTls(name, value) : part.StartsWith(Scheme, StringComparison.OrdinalIgnoreCase));

    /// <summary>Whether an option turns TLS off.</summary>
    public static bool DeclinesTls(string name, string value) =>
        Find(name)?.Name == nameof(DEngineClientOptions.UseTls) && bool.TryParse(value, out bool on) && !on;

    /// <summary>Whether a connection string contains anything other than options.</summary>
    public static bool HasEndpoints(string text) => Split(text).Any(part => AsOption(part) is null);

    /// <summary>Parses one endpoint.</summary>
    /// <returns>The error, in the form "found …, allowed: …", or null if the endpoint is valid.</returns>
    public static string? ParseEndpoint(string text, out NodeAddress address)
    {
        string bare = text.StartsWith(Scheme, StringComparison.OrdinalIgnoreCase) ? text[Scheme.Length..].TrimEnd('/')
            : text.StartsWith(TlsScheme, StringComparison.OrdinalIgnoreCase) ? text[TlsScheme.Length..].TrimEnd('/')
            : text;
        if (NodeAddress.TryParse(bare, out address)) return null;

        // In these two cases the text may contain a password, which must not reach a log.
        if (text.Contains('@', StringComparison.Ordinal)) return $"found an address with a user name, allowed: {EndpointForms}; use user=NAME,password=SECRET";
        if (text.IndexOf('=', StringComparison.Ordinal) is >= 0 and int equals) return $"found the option {Quote(text[..equals])}, allowed: {EndpointForms}";

        string hint = NodeAddress.TryParse($"{bare}:9081", out NodeAddress completed) ? $"; add the node's port, as in {completed}" : "";
        return $"found {Quote(text)}, allowed: {EndpointForms}{hint}";
    }

    /// <summary>Adds the endpoints and options of a connection string. If an option is set twice, the later value wins.</summary>
    /// <param name="text">The connection string.</param>
    /// <param name="place">The source of the string, for error messages. It may be empty.</param>
    /// <param name="skipsEndpoints">Whether to take only the options, because other endpoints replace these.</param>
    public void Add(string text, string place, bool skipsEndpoints = false)
    {
        string? errorAfterCredential = null;
        foreach (string part in Split(text))
        {
            int errors = _errors.Count;
            if (AsOption(part) is var (name, value))
                Set(name, value, place);
            else if (!skipsEndpoints)
                AddEndpoint(part, place);

            // Text after a password or a secret may be the rest of it, so keep it out of the error.
            if (errorAfterCredential is not null && _errors.Count > errors)
            {
                _errors.RemoveAt(errors);
                Report(place, errorAfterCredential);
            }

            errorAfterCredential = Find(AsOption(part)?.Name ?? "")?.Name switch
            {
                nameof(DEngineClientOptions.Password) or "EscapedPassword" =>
                    "found invalid text after the password, which cannot contain ',' or ';' here, allowed: endpoints and options; "
                    + "write these characters as %2C and %3B in escapedPassword=, or set DEngineClientOptions.Password",
                nameof(DEngineClientOptions.Secret) => "found invalid text after the secret, allowed: endpoints and options; separate two secrets with a space",
                _ => errorAfterCredential,
            };
        }
    }

    /// <summary>
    /// Sets an option by the name of its property, ignoring case. A password is not trimmed, except for the trailing line break that a secret file may have.
    /// </summary>
    public void Set(string name, string value, string place)
    {
        _followsEndpoint = false;
        if (Find(name) is not { } option)
            Report(place, $"found the unknown option {Quote(name)}, allowed: {string.Join(", ", Known.Select(known => known.Name))}");
        else if (option.Apply(_options, option.Name == nameof(DEngineClientOptions.Password) ? value.TrimEnd('\r', '\n') : value.Trim()) is { } changed)
            _options = changed;
        else if (option.Name == nameof(DEngineClientOptions.Secret))
            Report(place, $"found {ClusterSecret.FindFault(value)}, allowed: {option.Allowed}");
        else
            Report(place, $"found {name}={Quote(value)}, allowed: {option.Allowed}");
    }

    /// <summary>Produces the options, or returns false and lists every error.</summary>
    public bool TryFinish(string place, [NotNullWhen(true)] out DEngineClientOptions? options, out IReadOnlyList<string> errors)
    {
        if (!_hasEndpoint) Report(place, $"found no endpoint, allowed: {EndpointForms}, or a comma-separated list of them");
        errors = _errors;
        if (_hasTlsEndpoint) _options = _options with { UseTls = true };
        options = _errors.Count == 0 ? _options with { Endpoints = [.. _endpoints.Select(endpoint => endpoint.ToString())] } : null;
        return options is not null;
    }

    private void AddEndpoint(string text, string place)
    {
        bool mayBePort = _followsEndpoint && _endpoints.Count > 0;
        _hasEndpoint = _followsEndpoint = true;
        _hasTlsEndpoint |= AsksForTls(text);
        if (mayBePort && ToNumber(text) is > 0 and <= ushort.MaxValue and int port)
            _endpoints.Add(_endpoints[^1] with { Port = port });
        else if (ParseEndpoint(text, out NodeAddress address) is { } error)
            Report(place, error);
        else
            _endpoints.Add(address);
    }

    private void Report(string place, string error) => _errors.Add(place.Length == 0 ? error : $"{place}: {error}");

    private static bool AsksForTls(string name, string value) => Find(name)?.Name switch
    {
        nameof(DEngineClientOptions.UseTls) => !DeclinesTls(name, value),
        nameof(DEngineClientOptions.Secret) or nameof(DEngineClientOptions.SecretPath)
            or nameof(DEngineClientOptions.CertificateAuthorityPath) or nameof(DEngineClientOptions.CertificatePath) => true,
        _ => false,
    };

    private static Option? Find(string name)
    {
        string plain = name.Replace("_", "", StringComparison.Ordinal);
        return Array.Find(Known, known => known.Aliases.Append(known.Name).Contains(plain, StringComparer.OrdinalIgnoreCase));
    }

    private static string[] Split(string text) => text.Split([',', ';'], StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    private static (string Name, string Value)? AsOption(string part) =>
        part.Split('=', 2, StringSplitOptions.TrimEntries) is [var name, var value] && !name.Contains(':', StringComparison.Ordinal) ? (name, value) : null;

    private static int? ToNumber(string text) => int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int number) ? number : null;

    private static ReadConsistency? ToConsistency(string text) =>
        text.All(char.IsAsciiLetter) && Enum.TryParse(text, ignoreCase: true, out ReadConsistency consistency) ? consistency : null;

    /// <summary>A number alone is milliseconds, as in StackExchange.Redis. <see cref="TimeSpan"/> would read it as days.</summary>
    private static TimeSpan? ToTimeout(string text)
    {
        if (text.Equals("infinite", StringComparison.OrdinalIgnoreCase)) return Timeout.InfiniteTimeSpan;
        if (text.Count(':') == 2) return TimeSpan.TryParse(text, CultureInfo.InvariantCulture, out TimeSpan span) && span > TimeSpan.Zero ? span : null;

        (string number, double unitMs) = text.EndsWith("ms", StringComparison.OrdinalIgnoreCase) ? (text[..^2], 1)
            : text.EndsWith("s", StringComparison.OrdinalIgnoreCase) ? (text[..^1], 1000)
            : (text, 1);
        NumberStyles style = NumberStyles.AllowTrailingWhite | (unitMs > 1 ? NumberStyles.AllowDecimalPoint : NumberStyles.None);
        return double.TryParse(number, style, CultureInfo.InvariantCulture, out double count) && count * unitMs is >= 1 and <= int.MaxValue
            ? TimeSpan.FromMilliseconds(count * unitMs)
            : null;
    }

    private static string Quote(string text)
    {
        IEnumerable<string> shown = text.Take(ShownCharactersMax).Select(c => c is >= ' ' and <= '~' || char.IsLetter(c) ? $"{c}" : $"\\u{(int)c:X4}");
        return $"\"{string.Concat(shown)}{(text.Length > ShownCharactersMax ? "…" : "")}\"";
    }

    /// <param name="Name">The name of the option, normally that of the property which it sets.</param>
    /// <param name="Allowed">A description of the allowed values, for error messages.</param>
    /// <param name="Apply">Returns the options with this value set, or null if the text is not a valid value.</param>
    /// <param name="Aliases">The names that other clients and the command line use for the option.</param>
    private sealed record Option(string Name, string Allowed, Func<DEngineClientOptions, string, DEngineClientOptions?> Apply, params string[] Aliases);
}
