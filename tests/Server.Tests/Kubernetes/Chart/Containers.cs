using System.Globalization;
using System.Net;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using DEngine.Server.Tests.Etcd.Admin;
using DEngine.Server.Tests.Etcd.Support;
using DEngine.Server.Tests.Kubernetes.Support;
using DEngine.Server.Tests.Processes;
using DEngine.Server.Tests.Releases;

namespace DEngine.Server.Tests.Kubernetes.Chart;

/// <summary>
/// Stands in for a container engine, volumes and cluster DNS, for one namespace. A container is <c>dengine</c> with a read-only root of its own, so
/// the pod's paths and names hold as they are written. The mounts exist only for that process.
/// </summary>
internal sealed partial class Containers(ControlPlane plane, string space) : IDisposable
{
    private const string Script = """
        root=$1 && shift
        while [ "$1" != -- ]; do mkdir -p "$root$2" && mount --rbind "$1" "$root$2" && shift 2 || exit; done
        mount --rbind "$root" "$root" && mount -o remount,bind,ro "$root" || exit
        shift && exec unshare --root "$root" --wd /var/lib/dengine env -i "$@"
        """;

    private static readonly string[] SystemDirectories = ["/usr", "/bin", "/lib", "/lib64", "/proc", "/sys", "/dev"];

    private readonly ScratchDirectory _directory = new();

    private ApiClient Api => plane.Server.Client;

    private string Namespace => $"/api/v1/namespaces/{space}";

    /// <summary>Returns a pod's loopback address. A pod of the StatefulSet gets its own, derived from its ordinal.</summary>
    public static string AddressOf(string pod) => pod is [.., '-', >= '1' and <= '7' and var number] ? $"127.0.0.1{number}" : "127.0.0.1";

    /// <summary>Starts a container. Like the kubelet, it reads the variables and files again every time.</summary>
    public async Task<RealNode> StartAsync(JsonNode pod, JsonNode container)
    {
        string root = Path.Combine(_directory.Path, $"root-{Guid.NewGuid():N}");
        Directory.CreateDirectory($"{root}/var/lib/dengine");
        Write($"{root}/etc/nsswitch.conf", "hosts: files\n");
        Write($"{root}/etc/hosts", string.Concat(
            Enumerable.Range(1, 7).Select(number => $"dengine-{number}")
                .Select(name => $"{AddressOf(name)} {name}.dengine-peers {name}.dengine-peers.{space}.svc\n")));

        List<string> mounts =
        [
            .. SystemDirectories.Where(Directory.Exists).SelectMany(directory => new[] { directory, directory }),
            Path.GetDirectoryName(Path.GetFullPath(ProgramOf(container)))!, "/program",
            Path.GetFullPath($"{RuntimeEnvironment.GetRuntimeDirectory()}/../../.."), "/dotnet",
        ];
        foreach (JsonNode mount in container.Each("volumeMounts"))
        {
            (JsonNode volume, string path) =
                (pod["spec"]!.Each("volumes").Single(volume => (string?)volume["name"] == (string?)mount["name"]), (string)mount["mountPath"]!);
            if (volume["persistentVolumeClaim"] is { } claim) mounts.AddRange([await VolumeOfAsync((string)claim["claimName"]!), path]);
            else if (volume["emptyDir"] is not null) mounts.AddRange([root + path, path]);
            else await FillAsync(Directory.CreateDirectory(root + path).FullName, volume, pod);
        }

        Dictionary<string, string> variables = await VariablesAsync(pod, container);
        return RealNode.Run([
            Programs.Find("unshare")!, "--map-root-user", "--mount", "sh", "-c", Script, "sh", root, .. mounts, "--",
            .. variables.Select(variable => $"{variable.Key}={variable.Value}"), "/program/dengine",
            .. container["args"] is null ? ["start"] : container.Each("args").Select(argument => Expand((string)argument!, variables))]);
    }

    /// <summary>The directory of a claim. A new claim of the same name gets a new one.</summary>
    public async Task<string> VolumeOfAsync(string claim) =>
        Directory.CreateDirectory(
            Path.Combine(_directory.Path, $"volume-{(await Api.GetAsync($"{Namespace}/persistentvolumeclaims/{claim}")).Uid()}")).FullName;

    public void Dispose() => _directory.Dispose();

    /// <summary>An image tagged with the last release runs that release, if it has been built. Any other image runs the current binary.</summary>
    private static string ProgramOf(JsonNode container) =>
        LastRelease.IsBuilt && ((string)container["image"]!).EndsWith($":{LastRelease.Version}", StringComparison.Ordinal)
            ? LastRelease.Server
            : RealNode.Executable;

    private static void Write(string path, string? text)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllText(path, text);
    }

    private static Dictionary<string, string> FilesOf(JsonNode source, Dictionary<string, string> data) =>
        source["items"] is null ? data : source.Each("items").ToDictionary(item => (string)item["path"]!, item => data[(string)item["key"]!]);

    private static string Expand(string text, Dictionary<string, string> variables) => Reference().Replace(text, name => variables[name.Groups[1].Value]);

    [GeneratedRegex(@"\$\((\w+)\)")]
    private static partial Regex Reference();

    private async Task<Dictionary<string, string>> DataAsync(string collection, JsonNode? name) =>
        ((await Api.GetAsync($"{Namespace}/{collection}/{name}"))["data"]?.AsObject() ?? []).ToDictionary(entry => entry.Key, entry => (string)entry.Value!);

    private async Task<Dictionary<string, string>> VariablesAsync(JsonNode pod, JsonNode container)
    {
        Dictionary<string, string> variables = new()
        {
            ["DOTNET_ROOT"] = "/dotnet",
            ["DOTNET_TC_CallCounting"] = "0",
            ["DOTNET_EnableWriteXorExecute"] = "0",
            ["KUBERNETES_SERVICE_HOST"] = "127.0.0.1",
            ["KUBERNETES_SERVICE_PORT"] = new Uri(plane.Server.Url).Port.ToString(CultureInfo.InvariantCulture),
        };

        // The pods share one network here, so none may listen on all addresses.
        if (container.PortOf("node") is { } port) variables["DENGINE__CLUSTER__LISTEN_ADDRESS"] = $"{AddressOf(pod.Name())}:{port}";
        foreach (JsonNode source in container.Each("envFrom"))
        {
            JsonNode map = source["configMapRef"]!;
            if ((bool?)map["optional"] == true && await Api.StatusOfAsync($"{Namespace}/configmaps/{map["name"]}") == HttpStatusCode.NotFound) continue;
            foreach ((string name, string value) in await DataAsync("configmaps", map["name"])) variables[name] = value;
        }

        foreach (JsonNode variable in container.Each("env"))
        {
            variables[(string)variable["name"]!] = (string?)variable["valueFrom"]?["fieldRef"]?["fieldPath"] is { } label
                ? (string)pod["metadata"]!["labels"]![label.Split('\'')[1]]!
                : Expand((string)variable["value"]!, variables);
        }

        return variables;
    }

    private async Task FillAsync(string directory, JsonNode volume, JsonNode pod)
    {
        if (volume["configMap"] is { } map)
        {
            foreach ((string path, string text) in FilesOf(map, await DataAsync("configmaps", map["name"]))) Write($"{directory}/{path}", text);
        }
        else if (volume["secret"] is { } secret)
        {
            foreach ((string path, string encoded) in FilesOf(secret, await DataAsync("secrets", secret["secretName"])))
                Write($"{directory}/{path}", Encoding.UTF8.GetString(Convert.FromBase64String(encoded)));
        }
        else if (volume["projected"] is not null)
        {
            // This is the service account's own token, so the pod has only the permissions that the chart gives it.
            JsonNode issued = await Api.CreateAsync($"{Namespace}/serviceaccounts/{pod["spec"]!["serviceAccountName"]}/token", new JsonObject());
            Write($"{directory}/token", (string?)issued["status"]!["token"]);
            Write($"{directory}/namespace", space);
            File.Copy(plane.Credentials.Authority, $"{directory}/ca.crt");
        }
    }
}
