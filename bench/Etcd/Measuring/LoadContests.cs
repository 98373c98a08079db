using DEngine.Bench.Etcd.Reporting;
using DEngine.Bench.Etcd.Systems;

namespace DEngine.Bench.Etcd.Measuring;

/// <summary>
/// Runs a <see cref="Contest"/> for each selected load case. Cases of the same kind run one after another on the same clusters, so that those warm up only
/// once.
/// </summary>
internal sealed class LoadContests(EtcdOptions options, DirectoryInfo data, Results results)
{
    private TlsFiles? _tls;

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        LoadCase[] chosen = [.. Catalog.Loads.Where(load => options.Cases.Contains(load.Name))];
        IEnumerable<LoadCase> contests =
            chosen.Where(load => Catalog.Ratios.Any(ratio => ratio.Ours == load.Name) || !chosen.SelectMany(CounterpartsOf).Contains(load));
        foreach (IEnumerable<LoadCase> kind in contests.GroupBy(load => load.ClusterKind())) await RunAsync(kind, cancellationToken);
    }

    /// <summary>Returns the cases that a load case is compared with. The dotNext cases take part only if they are selected.</summary>
    private IEnumerable<LoadCase> CounterpartsOf(LoadCase load) => Catalog.Loads.Where(other =>
        other != load && Catalog.Ratios.Any(ratio => ratio.Ours == load.Name && ratio.Theirs == other.Name)
        && (other.IsOurs ? options.HasOwnCounterparts : other.Api == Api.DotNext ? options.Cases.Contains(other.Name) : options.Etcd is not null));

    private async Task RunAsync(IEnumerable<LoadCase> loads, CancellationToken cancellationToken)
    {
        var clusters = new Dictionary<(ClusterKind Kind, string Build), LoadedCluster>();
        try
        {
            foreach (LoadCase load in loads)
            {
                List<Entrant> entrants = [];
                foreach (LoadCase side in CounterpartsOf(load).Prepend(load))
                {
                    foreach (Build build in side.IsOurs ? options.Builds.All.Where(build => side == load || !build.IsTwin) : [options.Builds.Today])
                    {
                        (ClusterKind, string) key = (side.ClusterKind(), build.Name);
                        bool isNew = !clusters.ContainsKey(key);
                        if (isNew) clusters[key] = new LoadedCluster(ProductOf(side.Api, build), build, side, data);
                        entrants.Add(new Entrant(clusters[key], side, isNew));
                    }
                }

                await new Contest(load, entrants, options, data, results).RunAsync(cancellationToken);
            }
        }
        finally
        {
            foreach (LoadedCluster cluster in clusters.Values) cluster.Dispose();
        }
    }

    private Product ProductOf(Api api, Build build)
    {
        TlsFiles? tls = api is Api.EtcdTls or Api.NativeTls or Api.GrpcTls ? _tls ??= TlsFiles.Create(options.Builds.Today.Server, data) : null;
        return api switch
        {
            Api.Etcd or Api.EtcdTls => new EtcdProduct(options.Etcd!) { Tls = tls },
            Api.Native or Api.NativeTls or Api.Http or Api.Grpc or Api.GrpcTls =>
                new ServerProduct(build) { Tls = tls, RequiresAuthentication = api == Api.NativeTls },
            Api.DiskFirst or Api.MemFirst or Api.Service => new EmbeddedProduct(build, api),
            Api.DotNext => new DotNextProduct(build),
            _ => throw new ArgumentOutOfRangeException(nameof(api), api, "This API has no product."),
        };
    }
}
