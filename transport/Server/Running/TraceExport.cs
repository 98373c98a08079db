using System.Diagnostics;
using System.Runtime.CompilerServices;
using DEngine.Tracing;
using OpenTelemetry;
using OpenTelemetry.Exporter;
using OpenTelemetry.Resources;
using OpenTelemetry.Trace;

namespace DEngine.Server.Running;

/// <summary>Sends the node's spans to a collector, as OpenTelemetry's variables say. The endpoint may hold a password, so no line shows all of it.</summary>
internal static partial class TraceExport
{
    private const string Endpoint = "OTEL_EXPORTER_OTLP_ENDPOINT", Protocol = "OTEL_EXPORTER_OTLP_PROTOCOL";

    /// <returns>Null: nothing is exported. A mistake in these variables does not keep a node from serving.</returns>
    public static IDisposable? Start(uint node, ILogger log)
    {
        if (Variable(Endpoint) is "" || Variable("OTEL_TRACES_EXPORTER") is "none" || Variable("OTEL_SDK_DISABLED").Equals("true", StringComparison.OrdinalIgnoreCase)) return null;

        // The library would take its defaults for these, without a word.
        if (!Uri.TryCreate(Variable(Endpoint), UriKind.Absolute, out Uri? collector) || collector.Scheme is not ("http" or "https"))
            LogMistake(log, $"{Endpoint} must be a URL such as http://collector:4317");
        else if (Variable(Protocol) is not ("" or "grpc" or "http/protobuf"))
            LogMistake(log, $"{Protocol} must be grpc or http/protobuf");
        else
            return StartProvider(node, collector.Authority, log);
        return null;
    }

    private static string Variable(string name) => Environment.GetEnvironmentVariable(name)?.Trim() ?? "";

    /// <summary>The first call loads OpenTelemetry's assemblies, so the signature names none of their types.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
#pragma warning disable CA1859
    private static IDisposable? StartProvider(uint node, string collector, ILogger log)
#pragma warning restore CA1859
    {
        try
        {
            OtlpExporterOptions options = new();
            BatchExportProcessorOptions<Activity> batch = options.BatchExportProcessorOptions;
            TracerProvider provider = Sdk.CreateTracerProviderBuilder()
                .SetResourceBuilder(ResourceBuilder.CreateEmpty().AddService("dengine", serviceInstanceId: $"{node}").AddTelemetrySdk().AddEnvironmentVariableDetector())
                .AddSource(EngineActivities.SourceName)
                .AddProcessor(_ => new BatchActivityExportProcessor(
                    new Exporter(options, collector, log), batch.MaxQueueSize, batch.ScheduledDelayMilliseconds, batch.ExporterTimeoutMilliseconds, batch.MaxExportBatchSize))
                .Build();
            LogExporting(log, collector);
            return provider;
        }
        catch (Exception error) when (error is not OutOfMemoryException)
        {
            LogMistake(log, $"one of the OTEL_ variables cannot be used: {error.Message.ReplaceLineEndings(" ")}");
            return null;
        }
    }

    [LoggerMessage(Level = LogLevel.Information, Message = "traces go to {Collector}")]
    private static partial void LogExporting(ILogger logger, string collector);

    [LoggerMessage(Level = LogLevel.Warning, Message = "no traces are exported: {Reason}")]
    private static partial void LogMistake(ILogger logger, string reason);

    [LoggerMessage(Level = LogLevel.Warning, Message = "traces are dropped: {Collector} does not take them by {Used}. Check the collector, and " + Protocol)]
    private static partial void LogDropped(ILogger logger, string collector, string used);

    /// <summary>Says once for each outage that spans are lost; the library is silent.</summary>
    private sealed class Exporter(OtlpExporterOptions options, string collector, ILogger log) : OtlpTraceExporter(options)
    {
        private readonly string _protocol = options.Protocol == OtlpExportProtocol.HttpProtobuf ? "http/protobuf" : "grpc";
        private ExportResult _last = ExportResult.Success;

        public override ExportResult Export(in Batch<Activity> activityBatch)
        {
            ExportResult result = base.Export(activityBatch);
            if (result != _last && result == ExportResult.Failure) LogDropped(log, collector, _protocol);
            return _last = result;
        }
    }
}
