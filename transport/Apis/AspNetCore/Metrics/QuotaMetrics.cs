using DEngine.Quotas;
using DEngine.Store;

namespace DEngine.Server.Metrics;

/// <summary>Writes the limit and the usage of each quota. Both have the same labels, so a query can divide one by the other.</summary>
internal static class QuotaMetrics
{
    public static void WriteTo(PrometheusText page, NodeStore store)
    {
        QuotaUse[] uses = [.. QuotaReport.Of(store.Service)];
        page.WriteGauges("dengine_quota_limit", "Quota limit of a user or a key prefix", [.. uses.Select(use => (LabelsOf(use), (double)use.Limit))]);
        page.WriteGauges("dengine_quota_used", "Quota usage of a user or a key prefix; a rate covers the last second on this node",
            [.. uses.Select(use => (LabelsOf(use), (double)use.Used))]);

        string LabelsOf(QuotaUse use) =>
            PrometheusText.Labels([new("node_id", store.Service.Node), new(RequestSummary.NameOf(use.Kind), use.Name), new("resource", use.Resource)]);
    }
}
