namespace DEngine.Server.Http;

/// <summary>Middleware that logs an error in full, but tells the application's end user only what concerns their own request.</summary>
internal sealed partial class EndUserErrorMiddleware(ILogger logger, bool showsDetails)
{
    public async Task InvokeAsync(HttpContext context, RequestDelegate next)
    {
        try
        {
            await next(context).ConfigureAwait(false);
        }
        catch (DEngineException error) when (!context.Response.HasStarted)
        {
            ApiError response = ToApiError(error);
            LogLevel level = response.Status == StatusCodes.Status500InternalServerError ? LogLevel.Error
                : error is InvalidRequestException { IsConfidential: false } ? LogLevel.Information : LogLevel.Warning;
            LogAnswered(logger, level, error, context.Request.Method, context.Request.Path.ToUriComponent(), response.Status);
            await ApiResponse.WriteErrorAsync(context, response).ConfigureAwait(false);
        }
    }

    private static string PublicMessageFor(int status) => status switch
    {
        StatusCodes.Status429TooManyRequests => "Too many requests are waiting. Try again in a moment.",
        StatusCodes.Status503ServiceUnavailable => "The service is not available at the moment. Try again later.",
        StatusCodes.Status504GatewayTimeout => "The request timed out: the change may or may not have been made.",
        StatusCodes.Status507InsufficientStorage => "There is not enough storage space to complete the request.",
        _ => "The request failed. See the application's log for details.",
    };

    [LoggerMessage(EventId = 620, Message = "{Method} {Path} failed with status {Status}")]
    private static partial void LogAnswered(ILogger logger, LogLevel level, Exception exception, string method, string path, int status);

    private ApiError ToApiError(DEngineException error)
    {
        ApiError detailed = ApiError.From(error);

        // The end user would mistake these codes for a problem with their own credentials.
        if (detailed.Status is StatusCodes.Status401Unauthorized or StatusCodes.Status403Forbidden)
            detailed = new ApiError(StatusCodes.Status500InternalServerError, "internal", detailed.Message);
        bool isEndUserError = error is InvalidRequestException { IsConfidential: false }
            && detailed.Status is StatusCodes.Status400BadRequest or StatusCodes.Status413PayloadTooLarge;
        return showsDetails || isEndUserError ? detailed : detailed with { Message = PublicMessageFor(detailed.Status), Leader = null };
    }
}
