using System.Diagnostics;
using System.Globalization;
using System.Runtime.CompilerServices;
using DEngine.Connection;
using DEngine.Platform;
using DEngine.Tracing;
using OpenTelemetry;
using OpenTelemetry.Exporter;
using OpenTelemetry.Resources;
using OpenTelemetry.Trace;

namespace DEngine.Server.Running;

/// <summary>
/// Exports the node's spans to a collector, as configured by OpenTelemetry's environment variables. The endpoint may contain a password, so it is never logged
/// in full.
/// </summary>
internal static partial class TraceExport
{
    private const string Shared = "OTEL_EXPORTER_OTLP_", TracesPrefix = Shared + "TRACES_";

    private static string Endpoint => NameOf("ENDPOINT");

    private static string Protocol => NameOf("PROTOCOL");

    /// <returns>The provider to dispose at shutdown, or null if nothing is exported. An invalid variable does not prevent the node from serving.</returns>
    public static IDisposable? Start(uint node, ILogger log)
    {
        if (Variable(Endpoint) is "" || Variable("OTEL_TRACES_EXPORTER") is "none"
            || Variable("OTEL_SDK_DISABLED").Equals("true", StringComparison.OrdinalIgnoreCase)) return null;

        // The library would silently use its defaults if these values are invalid.
        if (!Uri.TryCreate(Variable(Endpoint), UriKind.Absolute, out Uri? collector) || collector.Scheme is not ("http" or "https"))
            LogMistake(log, $"{Endpoint} must be a URL such as http://collector:4317");
        else if (collector.Scheme == "https" && OpenSsl.IsMissing)
            LogMistake(log, OpenSsl.Needed("https"));
        else if (Variable(Protocol) is not ("" or "grpc" or "http/protobuf"))
            LogMistake(log, $"{Protocol} must be grpc or http/protobuf");
        else
            return StartProvider(node, collector.Authority + new RemoteOnlyProxy(HttpClient.DefaultProxy).DescribeRoute(collector), log);
        return null;
    }

    /// <summary>Returns the name of the variable for a setting. The variable for traces takes precedence over the one for all signals.</summary>
    private static string NameOf(string setting) => (Variable(TracesPrefix + setting) is "" ? Shared : TracesPrefix) + setting;

    /// <summary>
    /// Applies the variables for traces, because the library reads only those for all signals. No path is appended to an endpoint that is set here, as the
    /// specification requires.
    /// </summary>
    private static OtlpExporterOptions ReadOptions()
    {
        OtlpExporterOptions options = new() { Protocol = Variable(Protocol) is "http/protobuf" ? OtlpExportProtocol.HttpProtobuf : OtlpExportProtocol.Grpc };
        if (Variable(TracesPrefix + "ENDPOINT") is not "" and var endpoint) options.Endpoint = new Uri(endpoint);
        if (Variable(TracesPrefix + "HEADERS") is not "" and var headers) options.Headers = headers;
        if (Variable(TracesPrefix + "TIMEOUT") is not "" and var timeout) options.TimeoutMilliseconds = int.Parse(timeout, CultureInfo.InvariantCulture);
        return options;
    }

    private static string Variable(string name) => Environment.GetEnvironmentVariable(name)?.Trim() ?? "";

    /// <summary>Starts the tracer provider. The signature names no OpenTelemetry type, so that its assemblies are loaded only by the first call.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
#pragma warning disable CA1859
    private static IDisposable? StartProvider(uint node, string collector, ILogger log)
#pragma warning restore CA1859
    {
        try
        {
            OtlpExporterOptions options = ReadOptions();
            BatchExportProcessorOptions<Activity> batch = options.BatchExportProcessorOptions;
            TracerProvider provider = Sdk.CreateTracerProviderBuilder()
                .SetResourceBuilder(
                    ResourceBuilder.CreateEmpty().AddService("dengine", serviceInstanceId: $"{node}").AddTelemetrySdk().AddEnvironmentVariableDetector())
                .AddSource(EngineActivities.SourceName)
                .AddProcessor(_ => new BatchActivityExportProcessor(
                    new Exporter(options, collector, log), batch.MaxQueueSize, batch.ScheduledDelayMilliseconds,
                    batch.ExporterTimeoutMilliseconds, batch.MaxExportBatchSize))
                .Build();
            LogExporting(log, collector);
            return provider;
        }
        catch (Exception error) when (error is not OutOfMemoryException)
        {
            LogMistake(log, $"an OTEL_ environment variable is invalid: {error.Message.ReplaceLineEndings(" ")}");
            return null;
        }
    }

    [LoggerMessage(Level = LogLevel.Information, Message = "exporting traces to {Collector}")]
    private static partial void LogExporting(ILogger logger, string collector);

    [LoggerMessage(Level = LogLevel.Warning, Message = "trace export is disabled: {Reason}")]
    private static partial void LogMistake(ILogger logger, string reason);

    [LoggerMessage(Level = LogLevel.Warning,
        Message = "traces are being dropped: the export to {Collector} over {Used} failed. Check the collector and {Variable}")]
    private static partial void LogDropped(ILogger logger, string collector, string used, string variable);

    /// <summary>Logs once per outage that spans are being dropped, which the library does not report.</summary>
    private sealed class Exporter(OtlpExporterOptions options, string collector, ILogger log) : OtlpTraceExporter(options)
    {
        private readonly string _protocol = options.Protocol == OtlpExportProtocol.HttpProtobuf ? "http/protobuf" : "grpc";
        private ExportResult _last = ExportResult.Success;

        public override ExportResult Export(in Batch<Activity> activityBatch)
        {
            ExportResult result = base.Export(activityBatch);
            if (result != _last && result == ExportResult.Failure) LogDropped(log, collector, _protocol, Protocol);
            return _last = result;
        }
    }
}
