using System.Globalization;
using System.Text.Json.Nodes;

namespace DEngine.Server.Tests.Kubernetes.Support;

/// <summary>Kubernetes' objects as JSON, and their collections in the default namespace.</summary>
internal static class Objects
{
    public const string Namespace = "/api/v1/namespaces/default";

    /// <summary>An API server lists and watches these in its watch cache.</summary>
    public const string ConfigMaps = $"{Namespace}/configmaps";

    /// <summary>Events have no watch cache, so each list and watch goes to the store.</summary>
    public const string Events = $"{Namespace}/events";

    public const string Secrets = $"{Namespace}/secrets";

    /// <summary>Creates a ConfigMap, or a Secret if the value is base64.</summary>
    public static JsonNode WithData(string name, string value) =>
        new JsonObject { ["metadata"] = new JsonObject { ["name"] = name }, ["data"] = new JsonObject { ["v"] = value } };

    /// <summary>A small object that <see cref="ConfigMaps"/> or <see cref="Events"/> takes.</summary>
    public static JsonNode For(string collection, string name) => collection == Events
        ? JsonNode.Parse($$"""{ "metadata": { "name": "{{name}}" }, "involvedObject": { "namespace": "default" } }""")!
        : WithData(name, "small");

    public static string Name(this JsonNode item) => (string)item["metadata"]!["name"]!;

    public static long Version(this JsonNode item) => long.Parse((string)item["metadata"]!["resourceVersion"]!, CultureInfo.InvariantCulture);

    public static string Data(this JsonNode item) => (string)item["data"]!["v"]!;

    /// <summary>A copy with one label, and the same version.</summary>
    public static JsonNode Labelled(this JsonNode item, string label)
    {
        JsonNode copy = item.DeepClone();
        copy["metadata"]!["labels"] = new JsonObject { ["mark"] = label };
        return copy;
    }

    public static JsonNode[] Items(this JsonNode list) => [.. list["items"]!.AsArray().OfType<JsonNode>()];

    /// <summary>Returns the query parameter for the next page, or null on the last page.</summary>
    public static string? Continuation(this JsonNode page) =>
        (string?)page["metadata"]!["continue"] is { Length: > 0 } token ? $"continue={Uri.EscapeDataString(token)}" : null;
}
