using System.Text.Json.Nodes;

namespace DEngine.Server.Tests.Kubernetes.Chart;

internal static class PodJson
{
    public static string Uid(this JsonNode item) => (string)item["metadata"]!["uid"]!;

    /// <summary>The items of a list that may be missing.</summary>
    public static IEnumerable<JsonNode> Each(this JsonNode item, string list) => item[list]?.AsArray().OfType<JsonNode>() ?? [];

    public static int? PortOf(this JsonNode container, string name) =>
        (int?)container.Each("ports").FirstOrDefault(port => (string?)port["name"] == name)?["containerPort"];
}
